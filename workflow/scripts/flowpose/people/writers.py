"""The table of export formats for a person's pose, with the function that writes each.

Snakemake imports this module while it plans, so the module must not import anything itself.
"""

# Each function takes a path and a `Person`. It is named as `module:name`, so that writing one
# format does not import the libraries of the others. The hashes of the code, which decide what
# must be recomputed, follow these names as they follow imports.
POSE_WRITERS = {
    "angles.csv": "flowpose.exports.pose_formats:write_angles",
    "peaks.csv": "flowpose.exports.pose_formats:write_peaks",
    "pose.npz": "flowpose.exports.pose_formats:write_npz",
    "pose.csv": "flowpose.exports.pose_formats:write_pose_csv",
    "pose.trc": "flowpose.exports.markers:write_trc",
    "pose.c3d": "flowpose.exports.markers:write_c3d",
    "pose.bvh": "flowpose.exports.bvh:write_bvh",
    "pose.glb": "flowpose.exports.glb:write_glb",
    "pose.coco.json": "flowpose.exports.pose_formats:write_coco",
    "openpose": "flowpose.exports.pose_formats:write_openpose",
}
