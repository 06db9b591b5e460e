"""Stage 3: from the output of a pose estimator to one person's initial estimate.

The steps are, in order:

1. Get everybody's 2D keypoints and 3D poses. `sources` reads another tool's files, such as METRO's,
   or runs a user's model. `tracking` is flowpose's own tracker.
2. `identities` links the detections into people, and numbers the people. `choice` chooses the
   people whose poses are estimated.
3. `assemble_estimates` combines one person's keypoints and poses. It uses `matching` to find the
   person's poses, and `initial_pose`, `per_frame` and `placement` to convert them and to place them
   in front of the camera. `lifting` adds the feet, and predicts a pose if there are only keypoints.
4. `checks` checks the estimate, with the tests in `agreement`. `mirrors` and `sideways` warn of
   reflections and of rotated videos, and `scores` says which poses are unsure.
"""
