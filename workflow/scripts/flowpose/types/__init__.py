"""The data classes that the processing steps pass to each other. This package does no I/O.

* `people`: all people of a video, as the tracker or another tool has found them.
* `initial_estimate`: everything that is known about one person before a method refines the pose.
* `pose`: the 3D pose and the 2D keypoints of one person.
* `bad_frames`: the interpolation of a pose's impossible frames, with which all methods begin.
* `flow`: dense optical flow, and the sparse flow at the joints and in the background.
* `ground_truth`: the true joints and the true flow, for the evaluation.
"""
