"""Repairing an estimated 3D pose, and refining it against 2D keypoints and optical flow.

`flowpose.guided.refine_pose` runs these steps in order:

1. `flow_weights` samples the flow at the keypoints, and weights it by its reliability. `smoothing`
   interpolates the frames in which another tool's pose is impossible.
2. `preparation` repairs the gross errors, which least squares could not correct: left/right swaps
   and outliers (`repair`), limbs that the detector has lost (`lost_limbs`), and frames with a
   mirrored depth (`flips`).
3. `initialisation` computes the pose from which the solver starts: corrected by the lifting
   network, rotated into the camera's axes, and scaled to the person's height.
4. `other_tools` compensates for different joint definitions of the 3D pose and the keypoints, if
   the pose is neither MediaPipe's nor lifted from the keypoints.
5. `flow_weights` detects when the feet are on the ground.
6. `stabilisation` compensates for the camera's rotation, and calls `solver`, which minimises the
   objective that `energy` defines.

`smoothing` also has the temporal filters that serve as a baseline for this refinement.
"""
