#!/usr/bin/env bash
# Blender 5.0.1 (the package bpy) exports glTF at a wrong speed if the scene's frame rate is not a
# whole number.
#
# A scene's rate is fps / fps_base, but the exporter converts frames to seconds with fps * fps_base.
# The BVH importer's option "Update Scene FPS" stores 12.5 Hz as 12 / 0.96, so 24 s become 26.04 s.
# At 29.97 Hz, the error is 0.2 %. The option "Scale FPS" leaves the scene's rate whole, and gives
# the right duration.
#
# Output seen (Python 3.11):
#   update_scene_fps: the scene has 12.50 Hz, and 24.00 s of BVH are 26.04 s of glTF
#   use_fps_scale: the scene has 24.00 Hz, and 24.00 s of BVH are 24.00 s of glTF
#
# Needs python3 (3.11) with venv. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
venv/bin/python -m pip install --quiet --disable-pip-version-check bpy==5.0.1

cat >try.py <<'PYTHON'
import json
from pathlib import Path

import bpy

Path("turn.bvh").write_text("""HIERARCHY
ROOT Hips
{
OFFSET 0 0 0
CHANNELS 6 Xposition Yposition Zposition Zrotation Xrotation Yrotation
End Site
{
OFFSET 0 1 0
}
}
MOTION
Frames: 301
Frame Time: 0.08
""" + "".join(f"0 0 0 0 0 {frame / 2}\n" for frame in range(301)))

with open("seen", "w") as seen:
    for option in ("update_scene_fps", "use_fps_scale"):
        bpy.ops.wm.read_factory_settings(use_empty=True)
        bpy.ops.import_anim.bvh(filepath="turn.bvh", update_scene_duration=True, **{option: True})
        bpy.ops.export_scene.gltf(filepath="turn.gltf", export_format="GLTF_SEPARATE")
        gltf, render = json.loads(Path("turn.gltf").read_text()), bpy.context.scene.render
        times = gltf["accessors"][gltf["animations"][0]["samplers"][0]["input"]]
        rate, duration = render.fps / render.fps_base, times["max"][0] - times["min"][0]
        result = f"24.00 s of BVH are {duration:.2f} s of glTF"
        print(f"{option}: the scene has {rate:.2f} Hz, and {result}", file=seen)
PYTHON
venv/bin/python try.py >blender.log
cat seen
diff seen - <<'EXPECTED'
update_scene_fps: the scene has 12.50 Hz, and 24.00 s of BVH are 26.04 s of glTF
use_fps_scale: the scene has 24.00 Hz, and 24.00 s of BVH are 24.00 s of glTF
EXPECTED
