"""Repairing an estimated 3D pose, and refining it against 2D keypoints and optical flow.

`flowpose.guided.refine_pose` calls these modules in order:

1. `flow_weights` samples the flow at the keypoints, and weights it by its reliability. `smoothing`
   interpolates over outlier frames in an imported pose.
2. `preparation` repairs the gross errors, which least squares could not correct: left/right swaps
   and outliers (`repair`), limbs that the detector has lost (`lost_limbs`), and poses that are
   mirrored in depth (`flips`).
3. `initialisation` computes the pose from which the solver starts. It corrects the depth with a
   2D-to-3D lifting network, rotates the pose into the camera's axes, and scales it to the person's
   height.
4. `other_tools` handles a 3D pose imported from another tool, whose joints may be defined
   differently from the 2D keypoints.
5. `flow_weights` detects when the feet are on the ground.
6. `stabilisation` compensates for the camera's rotation, and calls `solver`, which minimises the
   objective that `energy` defines.

`smoothing` also has plain temporal filters, which serve as baselines in benchmarks.
"""
