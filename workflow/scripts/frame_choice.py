"""The choice of a sequence's frames, which the rules `frames` and `estimates` share."""

from contextlib import nullcontext, suppress
from functools import partial
from importlib import import_module
from typing import Any

from jobs import read_input
from flowpose.arrays import Box
from flowpose.errors import NobodyFoundError
from flowpose.io.video.frame_selection import CropFinder, FrameSettings


def choose_frames(choice: dict[str, Any]) -> tuple[FrameSettings, Box | CropFinder | None]:
    """Limit the frames to those with the person, and crop them, as far as the config asks for it.

    Args:
        choice: The result of `frame_choice` in common.smk.

    Returns:
        The settings and the crop for `select_frames`.
    """
    readers, crop = choice["readers"], choice["crop"]
    frame_range = None
    if readers:
        # Without a person, all frames are used.
        with suppress(NobodyFoundError) if choice["allow_nobody"] else nullcontext():
            detections = read_input(readers["keypoints"])
            frame_range = detections.frame_range if choice["only_with_person"] else None
    if crop == "person":
        if "pose" in readers and len(detections.crowded_frames):
            detections = read_input(readers["pose"] | {"function": "read_detections"})
        # By name, so that frames with a given crop do not depend on this code.
        person_crop = import_module("flowpose.pose.person_crop")
        max_side = choice["frames"]["max_side"] if choice["follow"] else None
        crop = partial(person_crop.choose_person_crop, detections, max_side=max_side)
    return FrameSettings(**choice["frames"], frame_range=frame_range), crop
