"""Estimating how reliable the joints and joint angles of a pose are, without ground truth.

`flowpose.Person` uses the results to mark uncertain angles. The steps, in their order:

1. `visibility.find_visible_joints` decides which joints are visible in the video. The positions of
   the other joints are only guesses of the pose estimator.
2. `visibility.estimate_angle_errors` gives each joint angle an expected error in each frame. As
   part of this, `foreshortening` finds the knees and elbows whose flexion is ambiguous from a
   single view.
"""
