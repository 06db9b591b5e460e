"""Type aliases for what passes between functions, with the shapes and units of arrays.

Unless a docstring says otherwise, these conventions hold everywhere:

* T is the number of frames that are used, and F the number of all frames of the video.
* A frame is an image of the video after cropping and scaling.
* The 14 joints are those of `METRO_14`.
* 3D points are in m, in camera coordinates: x right, y down and z forward.
* 2D points and flows are in px of the frames. Pixel centres are at integer coordinates.
* Missing values are NaN.
"""

from collections.abc import Callable, Iterable
from pathlib import Path

import numpy as np
from jaxtyping import Bool, Float, Int, UInt8

from flowpose._utils.streams import Stream

Times = Float[np.ndarray, "T"]  # s after the first frame of the video, increasing
VideoTimes = Float[np.ndarray, "F"]  # like Times, for all frames of the video
FrameMask = Bool[np.ndarray, "T"]  # selects frames
Angle = Float[np.ndarray, "T"]  # degrees
Vectors = Float[np.ndarray, "T 3"]  # a point or a direction in each frame
Transform = Float[np.ndarray, "4 4"]  # rigid, for homogeneous column vectors in m
Joints3D = Float[np.ndarray, "T 14 3"]
Joints2D = Float[np.ndarray, "T 14 2"]
Weights = Float[np.ndarray, "T 14"]  # a confidence or weight for each joint, 0 to 1
Points3D = Float[np.ndarray, "T J 3"]  # the joints of any skeleton
Points2D = Float[np.ndarray, "T J 2"]
JointMask = Bool[np.ndarray, "T J"]
Pixels = Float[np.ndarray, "*n 2"]  # any number of 2D points
Values = Float[np.ndarray, "n"]
Losses = Float[np.ndarray, "_epochs _pairs"]  # of the steps of a finetuning
Indices = Int[np.ndarray, "n"]

File = Path | str  # the path of a file or folder
Folder = Path | str
PersonChoice = int | str  # a number in people.png, or "largest"
Size = tuple[int, int]  # width and height, px
Box = tuple[int, int, int, int]  # x, y, width and height, px of the video
RgbImage = UInt8[np.ndarray, "h w 3"]  # of any size
Frame = UInt8[np.ndarray, "H W 3"]  # RGB, cropped and scaled
Mask = Bool[np.ndarray, "H W"]
Flow = Float[np.ndarray, "H W 2"]  # from a frame to the next
# The forward-backward error of a flow in px, averaged over the cells of a coarser grid.
FbErrorMap = Float[np.ndarray, "r c"]
Frames = Stream[Frame]
Flows = Stream[Flow]
Progress = Callable[[Iterable], Iterable]  # shows the progress of a loop, like tqdm
