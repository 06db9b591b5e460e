"""Type aliases for the arrays and small values that the library's functions pass to each other.

The aliases state shapes with jaxtyping. Unless a docstring says otherwise, these conventions hold
throughout flowpose:

* A *frame* is an image of the video after cropping and scaling. So there are two kinds of pixels:
  those of the original video, and those of the frames.
* T is the number of frames selected for processing, and F is the number of all frames of the video.
* The 14 joints are those of the skeleton `METRO_14`: ankles, knees, hips, wrists, elbows,
  shoulders, neck and head.
* 3D points are in metres, in camera coordinates: x points right, y down and z forward.
* 2D points and optical flow are (x, y) in pixels of the frames. Pixel centres are at integer
  coordinates.
* Missing values are NaN.
"""

from collections.abc import Callable, Iterable
from pathlib import Path

import numpy as np
from jaxtyping import Bool, Float, Int, UInt8

from flowpose._utils.streams import Stream

Times = Float[np.ndarray, "T"]  # seconds after the first frame of the video, increasing
VideoTimes = Float[np.ndarray, "F"]  # the timestamps of all frames of the video, in seconds
FrameMask = Bool[np.ndarray, "T"]  # True for the frames that are selected
Angle = Float[np.ndarray, "T"]  # one angle in each frame, in degrees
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
Losses = Float[np.ndarray, "_epochs _pairs"]  # the loss of each optimiser step of a finetuning
Indices = Int[np.ndarray, "n"]

File = Path | str  # the path of a file or folder
Folder = Path | str
PersonChoice = int | str  # the number of a person, as shown in people.png, or "largest"
Size = tuple[int, int]  # width and height in pixels
Box = tuple[int, int, int, int]  # x, y, width and height in pixels of the original video
RgbImage = UInt8[np.ndarray, "h w 3"]  # of any size
Frame = UInt8[np.ndarray, "H W 3"]  # RGB, cropped and scaled
Mask = Bool[np.ndarray, "H W"]
Flow = Float[np.ndarray, "H W 2"]  # the motion (x, y) of each pixel from a frame to the next
# The forward-backward error of a flow in px, averaged over the cells of a coarser grid.
FbErrorMap = Float[np.ndarray, "r c"]
Frames = Stream[Frame]
Flows = Stream[Flow]
Progress = Callable[[Iterable], Iterable]  # wraps a loop to show its progress, like tqdm
