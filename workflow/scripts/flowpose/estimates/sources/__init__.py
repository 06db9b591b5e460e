"""Obtain people's 2D keypoints and 3D poses from another tool's files, or from a user's model.

Each source returns a `People` object, with the keypoints or poses of each person in each frame.

* `configured` runs or reads whichever source the user has configured.
* `model` runs a user's pose model, and `model_results` validates what the model yields.
* `files` reads a file of any format. The readers of other tools' files are in `keypoints`, `poses`,
  `coco`, `trc`, `metro_dcpose` and `videopose3d`, and `flowpose.formats` lists them.
  `threedpw_tracks` selects the tracks that the 3DPW data set has labelled.
* The readers share `tool_ids`, which validates a tool's track IDs, and `conversion`, which builds
  the `People` object.
"""
