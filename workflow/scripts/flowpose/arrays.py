"""The types that pass between functions, with the shapes and units of arrays.

Unless a docstring says otherwise, these hold everywhere:

* T is the number of frames that are used, and F the number of all frames of the video.
* 14 joints are those of `METRO_14`.
* 3D points are in m, in the axes of the camera: x right, y down and z forward.
* 2D points and flows are in px of the frames, with the centres of pixels at whole numbers.
* What is not known is NaN.
"""

from collections.abc import Callable, Iterable
from pathlib import Path

import numpy as np
from jaxtyping import Bool, Float, Int, UInt8

from flowpose._utils.streams import Stream

Times = Float[np.ndarray, "T"]  # s after the first frame of the video, increasing
VideoTimes = Float[np.ndarray, "F"]  # the same for all of its frames
FrameMask = Bool[np.ndarray, "T"]  # selects frames
Angle = Float[np.ndarray, "T"]  # degrees
Vectors = Float[np.ndarray, "T 3"]  # a point or a direction in each frame
Joints3D = Float[np.ndarray, "T 14 3"]
Joints2D = Float[np.ndarray, "T 14 2"]
Weights = Float[np.ndarray, "T 14"]  # confidence or trust, 0 to 1
Points3D = Float[np.ndarray, "T J 3"]  # the joints of any skeleton
Points2D = Float[np.ndarray, "T J 2"]
JointMask = Bool[np.ndarray, "T J"]
Pixels = Float[np.ndarray, "*n 2"]  # any number of 2D points
Values = Float[np.ndarray, "n"]
Indices = Int[np.ndarray, "n"]

File = Path | str  # or a folder
Size = tuple[int, int]  # width and height, px
Box = tuple[int, int, int, int]  # x, y, width and height, px of the video
RgbImage = UInt8[np.ndarray, "h w 3"]  # RGB
Frame = UInt8[np.ndarray, "H W 3"]  # RGB, cropped and scaled
Mask = Bool[np.ndarray, "H W"]
Flow = Float[np.ndarray, "H W 2"]  # from a frame to the next
FbErrorMap = Float[
    np.ndarray, "r c"
]  # its forward-backward error, px, as the mean over equal cells
Frames = Stream[Frame]
Flows = Stream[Flow]
Progress = Callable[[Iterable], Iterable]  # shows the progress of a loop, like tqdm
