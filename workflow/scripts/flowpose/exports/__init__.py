"""Writers that export poses and optical flow in the file formats of other tools.

* `pose_formats`: NPZ, CSV, and the JSON formats of OpenPose and COCO.
* `markers`: TRC and C3D, for biomechanics software such as OpenSim.
* `bvh`: BVH, for animation software.
* `glb`: glTF with a moving body, for game engines and 3D viewers.
* `flow_formats`: optical flow as Middlebury's .flo, KITTI's PNG and denseflow's JPEG files.

`trajectories`, `rig`, `character` and `coco_keypoints` prepare the data for these writers.
`doubts_file` keeps the doubts of a format that has no place for them.
docs/reference/exports.md describes the files.
"""
