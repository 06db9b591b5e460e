"""The people in a video, from a pose estimator's raw output to the final result.

The steps are, in order:

1. `sources` gets everybody's 2D keypoints and 3D poses from flowpose's tracker, a user's model or
   another tool's files.
2. `choice` chooses the people whose poses are estimated.
3. `extract_frames` chooses and decodes each person's frames, with the crop of `person_crop`.
4. `join` combines one person's keypoints and poses into an initial estimate. It uses `matching` to
   find the person's poses, and `initial_estimate`, `selection` and `placement` to convert them and
   to place them in front of the camera.
5. `checks` checks the estimate, with the tests in `plausibility`, `agreement` and `image_motion`.
   `mirrors` and `sideways` warn of reflections and of rotated videos.
6. After a method has refined the pose, `person` holds the result for users and exports. `scene`
   puts all people on a common ground, `retargeting` converts a pose back to its estimator's
   skeleton, and `writers` lists the export formats.
"""
