"""The function that writes each format of a pose. Snakemake reads this while it plans."""

# Each takes a path and a `PoseComparison`. They are given as `module:name`, so that no format waits
# for the imports of another.
POSE_WRITERS = {
    "pose.npz": "flowpose.exports.pose_formats:write_npz",
    "pose.csv": "flowpose.exports.pose_formats:write_csv",
    "pose.coco.json": "flowpose.exports.pose_formats:write_coco",
    "openpose": "flowpose.exports.pose_formats:write_openpose",
}
