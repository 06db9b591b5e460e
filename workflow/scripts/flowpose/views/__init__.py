"""An application: one pose from several cameras (docs/views.md).

Start with fuse_views.py, which calls the other modules in their order. A view has three forms:

- `View` is the input: a video with the results of its own stages.
- `ViewPose` is one person in that video. It is shifted in time, zoomed and scaled to fit.
- `FittedView` is the result: the camera, its offset in time and its reprojection error.

A new format of calibrations belongs in calibration_formats.py.
"""
