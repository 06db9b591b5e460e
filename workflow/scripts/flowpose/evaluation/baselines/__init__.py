"""Simple baselines that show how much of a method's gain can be had with trivial means.

* `filter_pose` only smooths the estimated pose over time. It is the baseline for the pose
  refinements.
* `draw_pose_flow` overwrites the optical flow on the limbs with the motion of the pose. It is the
  baseline for the methods that improve the flow.
"""
