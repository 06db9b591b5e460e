"""python glb_in_blender.py IN.glb OUT.json TIME...

Write the duration in s, and each person's joints at the times, as Blender plays them.
"""

import json
import sys
from pathlib import Path

import bpy

source, output, *times = sys.argv[1:]
bpy.ops.wm.read_factory_settings(use_empty=True)
bpy.ops.import_scene.gltf(filepath=source)
scene = bpy.context.scene
rigs = [item for item in scene.objects if item.type == "ARMATURE"]
joints = {rig.name: {bone.name: [] for bone in rig.pose.bones} for rig in rigs}
for time in times:
    frame, fraction = divmod(float(time) * scene.render.fps, 1)
    scene.frame_set(int(frame), subframe=fraction)
    for rig in rigs:
        for bone in rig.pose.bones:
            # Blender has z up.
            x, y, z = rig.matrix_world @ bone.head
            joints[rig.name][bone.name].append([x, z, -y])
(action,) = bpy.data.actions
duration = action.frame_range[1] / scene.render.fps
Path(output).write_text(json.dumps({"duration": duration, "joints": joints}))
