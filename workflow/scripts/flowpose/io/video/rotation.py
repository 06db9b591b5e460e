"""The key `rotate`, which turns every image of a video while the video is decoded.

The angle travels with the video's path. So each function that opens the path gets the same upright
images, and no function after the decoder knows that the video was rotated.
"""

from dataclasses import dataclass
from pathlib import Path

import cv2

from flowpose.arrays import File, RgbImage, Size

_OPENCV_CODES = {
    90: cv2.ROTATE_90_CLOCKWISE,
    180: cv2.ROTATE_180,
    270: cv2.ROTATE_90_COUNTERCLOCKWISE,
}


@dataclass(frozen=True)
class RotatedPath:
    """A video file or a folder of images, which `open_video` rotates clockwise by `degrees`."""

    path: File
    degrees: int

    def __str__(self) -> str:
        """Name the video in messages."""
        return str(self.path)


def rotate_video(path: File, degrees: int) -> File | RotatedPath:
    """Attach the key `rotate` to a video's path. With 0 degrees, the path is returned as it is."""
    # A user's model may change the working directory before the video is opened.
    return RotatedPath(Path(path).absolute(), degrees) if degrees else path


def rotate_image(image: RgbImage, degrees: int) -> RgbImage:
    """Rotate an image of shape (H, W, 3) clockwise by 0, 90, 180 or 270 degrees."""
    return cv2.rotate(image, _OPENCV_CODES[degrees]) if degrees else image


def rotate_size(size: Size, degrees: int) -> Size:
    """Swap width and height if the rotation is a quarter turn, in either direction."""
    return size[::-1] if degrees % 180 == 90 else size
