"""The function that writes each format of a pose. Snakemake reads this while it plans."""

# Each takes a path and a `Person`. They are given as `module:name`, so that no format waits for
# the imports of another. The code digests follow these names like imports.
POSE_WRITERS = {
    "angles.csv": "flowpose.exports.pose_formats:write_angles",
    "pose.npz": "flowpose.exports.pose_formats:write_npz",
    "pose.csv": "flowpose.exports.pose_formats:write_pose_csv",
    "pose.trc": "flowpose.exports.markers:write_trc",
    "pose.c3d": "flowpose.exports.markers:write_c3d",
    "pose.bvh": "flowpose.exports.bvh:write_bvh",
    "pose.coco.json": "flowpose.exports.pose_formats:write_coco",
    "openpose": "flowpose.exports.pose_formats:write_openpose",
}
