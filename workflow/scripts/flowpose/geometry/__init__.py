"""The geometry that all other packages share. This package does no I/O.

* `skeletons`: the named joint sets, and conversions between them.
* `vectors`: lengths, directions, axes and alignments of joints.
* `joint_angles`, `peaks`: the anatomical angles of a 3D pose, and their peaks over time.
* `interpolation`: filling gaps in time series, resampling and smoothing them.
* `frames`: how the processed frames are cropped, scaled and selected from the video.
* `boxes`: the bounding boxes of people.
* `camera`, `weak_perspective`: the pinhole camera, and the simpler camera of METRO.
* `crop_axes`: turning a placed pose from the axes of a crop into the camera's.
* `orientation`: finding the rotation from a pose's axes to the camera's.
* `warping`, `sampling`, `crop_flow`: warping images by optical flow, reading a flow at points, and
  converting a flow between crops.
* `inverse_search`: a quick flow between two images, which also finds cuts and checks other flows.
"""
