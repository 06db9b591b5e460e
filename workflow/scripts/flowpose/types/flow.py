"""Dense optical flow, and the flow at the joints, each with its forward-backward error."""

from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
from jaxtyping import Float

from flowpose._utils.rounding import choose_flow_unit
from flowpose.arrays import FbErrorMap, Flow, Joints2D
from flowpose.geometry.frames import FramesHeader

# A keypoint is tracked for this many frames, so that its track leads past two missing keypoints.
TRACK_STEPS = 3
# A confident keypoint votes in this many frames before and after its own.
VOTE_STEPS = 6

Tracks = Float[np.ndarray, "steps T 14 2"]  # see JointFlow


class FlowResult(NamedTuple):
    """The result of estimating the flow between two frames.

    Attributes:
        flow: The flow from the first frame to the second in px, shape (H, W, 2).
        fb_error: Its forward-backward error in px, on a coarser grid. None if not computed.
    """

    flow: Flow
    fb_error: FbErrorMap | None = None

    def round(self) -> "FlowResult":
        """Round the flow and its error to the precision of flow_k.h5.

        Returns:
            The flow in multiples of 1/128 px, and the error with 11 significant bits.
        """
        unit = choose_flow_unit(self.flow)
        flow = (np.rint(self.flow / unit) * unit).astype(np.float32)
        if self.fb_error is None:
            return FlowResult(flow)
        return FlowResult(flow, self.fb_error.astype(np.float16).astype(np.float32))


@dataclass(frozen=True)
class JointFlow:
    """The optical flow at the keypoints of one person, which is all that the pose needs of it.

    Attributes:
        tracks: Where the flow moves each keypoint in the next frames, px of these frames, shape
            (steps, T, 14, 2). Element [k, t] starts at the keypoints of frame t, and is in frame
            t + k + 1. It is NaN if the track is lost, or if the sequence has ended.
        fb_error: The forward-backward error of the first step, px, shape (T-1, 14).
        votes: Where the confident keypoints of the frames around it put each doubtful keypoint, px,
            shape (T, 14, 2). It is NaN or None if they do not agree.
    """

    tracks: Tracks
    fb_error: Float[np.ndarray, "pairs 14"]
    votes: Joints2D | None = None

    @classmethod
    def from_video_px(
        cls,
        keypoints: Joints2D,
        header: FramesHeader,
        flow: Float[np.ndarray, "T steps 14 2"],
        fb_error: Float[np.ndarray, "T 14"],
        votes: Joints2D,
    ) -> "JointFlow":
        """Convert a flow that was measured in the video to px of the frames.

        Args:
            keypoints: Where the tracks start, px of the frames, shape (T, 14, 2).
            flow: As in `People`, like `fb_error` and `votes`.
        """
        transform = header.crop
        starts = transform.to_video(keypoints).astype(np.float32)
        tracks = np.empty((TRACK_STEPS, *keypoints.shape), np.float32)
        for step in range(TRACK_STEPS):
            # Each end is converted by the crop of its own frame. Those that wrap around are NaN.
            ends = np.roll(starts + flow[:, step], step + 1, 0)
            ends[: step + 1] = np.nan
            tracks[step] = transform.to_frame(ends)
            tracks[step] = np.roll(tracks[step], -step - 1, 0)
        scale = np.mean(transform.scale, axis=-1, keepdims=True)
        votes = transform.to_frame(starts + votes).astype(np.float32)
        return cls(tracks, (scale * fb_error)[:-1].astype(np.float32), votes)


@dataclass(frozen=True)
class BackgroundFlow:
    """The flow of the background into each of T frames from the frame before, in px of the video.

    A row is NaN if the flow is not known, as with a blank background or after a cut. The first row
    is never used, so any range of consecutive rows is valid, too.

    Attributes:
        homography: Maps points of the background from frame t-1 to frame t, shape (T, 3, 3).
        centre: The mean of the points to which it was fitted, shape (T, 2).
        spread: Their standard deviation in x and y, shape (T, 2).
    """

    homography: Float[np.ndarray, "T 3 3"]
    centre: Float[np.ndarray, "T 2"]
    spread: Float[np.ndarray, "T 2"]

    def select_frames(self, frames: slice) -> "BackgroundFlow":
        """Select consecutive frames."""
        return BackgroundFlow(*(values[frames] for values in vars(self).values()))


class SparseFlow(NamedTuple):
    """All the optical flow that the pose of a sequence needs."""

    joints: JointFlow
    background: BackgroundFlow
