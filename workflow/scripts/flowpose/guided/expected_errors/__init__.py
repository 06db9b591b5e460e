"""Estimating how reliable the joints and joint angles of a pose are, without ground truth.

`flowpose.Person` uses the results to mark uncertain angles. The steps, in their order:

1. `visibility.find_visible_joints` tells the joints that the video shows from those that the pose
   only guesses.
2. `visibility.estimate_angle_errors` gives each joint angle an expected error in each frame. As
   part of this, `foreshortening` finds the knees and elbows whose flexion one camera cannot
   determine.
"""
