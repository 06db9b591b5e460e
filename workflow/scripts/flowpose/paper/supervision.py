"""What a finetuning knows about each pair of frames, by the names under which functions ask for it.

Both a user's `target` and a user's terms take their arguments from `Supervision`.
"""

from dataclasses import dataclass
from typing import Any

import numpy as np

from flowpose.arrays import Flow, Flows, Frames, Weights
from flowpose.geometry.frames import FramesHeader
from flowpose.paper.targets import draw_target
from flowpose.settings import FinetuningSettings
from flowpose.types.pose import Pose


@dataclass(frozen=True)
class Supervision:
    """The inputs of one finetuning, in pixels of the cropped and scaled frames.

    Attributes:
        frames: The T RGB frames, each of shape (H, W, 3).
        pose: The pose whose motion is drawn.
        flows: The T-1 flows that the network has estimated before this finetuning.
        settings: The settings of the finetuning.
        header: The frames' numbers and crops. None means that the frames are not scaled.
        confidence: The detector's confidence in each joint, shape (T, 14). Only a user's function
            reads it.
        sequence: The name of the video. Only a user's target reads it.
    """

    frames: Frames
    pose: Pose
    flows: Flows
    settings: FinetuningSettings
    header: FramesHeader | None = None
    confidence: Weights | None = None
    sequence: str = ""

    def draw(self, t: int) -> Flow:
        """Draw the paper's target of the pair t: the pose's motion over the network's flow."""
        scale = float(self.header.scales[t].mean()) if self.header else 1
        width, is_fast = self.settings.limb_width, self.settings.mode == "fast"
        return draw_target(self.flows[t], self.pose, t, width, scale, clips=is_fast)

    def get_built_in_target(self, t: int) -> Flow:
        """Return the target of the pair t, if the setting `target` names no function."""
        return self.flows[t] if self.settings.target == "initial_flow" else self.draw(t)

    def read(self, name: str, t: int) -> Any:
        """Compute an argument of a user's function for the pair t, as an array of its own.

        An image has the shape (H, W, channels). docs/reference/terms.md defines the arguments.
        """
        header, n = self.header, t + name.startswith("next_")
        match name.removeprefix("next_"):
            case "target":
                return self.draw(t)
            case "initial_flow":
                return np.array(self.flows[t], np.float32)
            case "frame":
                return self.frames[n] / np.float32(255)
            case "joints_2d":
                return np.array(self.pose.joints_2d[n], np.float32)
            case "confidence" if self.confidence is not None:
                return np.array(self.confidence[t], np.float32)
            case "frame_number" if header:
                return int(header.index[n])
            case "box" if header:
                return tuple(map(int, header.crop.at(n).box))
            case "sequence":
                return self.sequence
        raise LookupError(f"This finetuning has not been given {name}.")
