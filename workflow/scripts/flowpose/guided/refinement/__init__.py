"""Repairing an estimated 3D pose, and refining it against 2D keypoints and optical flow.

`flowpose.guided.refine_pose` calls these modules in order:

1. `flow_weights` samples the flow at the keypoints, and weights it by its reliability. `smoothing`
   interpolates over outlier frames in an imported pose.
2. `preparation` repairs the gross errors, which least squares could not correct: left/right swaps
   and outliers (`repair`), limbs that the detector has lost (`lost_limbs`), and frames with a
   mirrored depth (`flips`).
3. `initialisation` computes the pose from which the solver starts: corrected by the 2D-to-3D
   lifting network, rotated into the camera's axes, and scaled to the person's height.
4. `other_tools` compensates for different joint definitions of the 2D keypoints and a 3D pose that
   was imported from another tool.
5. `flow_weights` detects when the feet are on the ground.
6. `stabilisation` compensates for the camera's rotation, and calls `solver`, which minimises the
   objective that `energy` defines.

`smoothing` also has the temporal filters with which this refinement is compared in benchmarks.
"""
