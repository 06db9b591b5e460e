"""The ways to obtain people's 2D keypoints and 3D poses: a tracker, a user's model, or files.

Each returns a `People` object, with the keypoints or poses of each person in each frame.

* `estimator` runs or reads whichever of these the user has configured.
* `tracker` is flowpose's own person tracker, which is based on MediaPipe Pose.
* `model` runs a user's pose model, and `model_results` validates what the model yields.
* `files` reads a file of any format. The readers of other tools' files are in `keypoints`, `poses`,
  `metro_dcpose` and `videopose3d`, and `flowpose.formats` lists them. `threedpw` selects the tracks
  that the 3DPW data set has labelled.
* The readers share `timeline`, which maps a file's frame numbers to the video's, `tool_ids`, which
  validates a tool's track IDs, and `conversion`, which builds the `People` object.
"""
