"""The data classes for optical flow: dense flow fields, keypoint tracks and background motion."""

from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
from jaxtyping import Float

from flowpose._utils.rounding import choose_flow_unit
from flowpose.arrays import FbErrorMap, Flow, Joints2D
from flowpose.geometry.frames import FramesHeader

# A keypoint is tracked for this many frames, so that its track can bridge two missed detections.
TRACK_STEPS = 3
# A confident keypoint is tracked this many frames in each direction, to repair low-confidence ones.
VOTE_STEPS = 6

Tracks = Float[np.ndarray, "steps T 14 2"]  # the tracked keypoint positions of a JointFlow


class FlowResult(NamedTuple):
    """The dense optical flow between two frames, with a map of how unreliable it is.

    Attributes:
        flow: The motion (x, y) of each pixel from the first frame to the second, in pixels, shape
            (H, W, 2).
        fb_error: The forward-backward error of the flow in pixels, on a coarser grid: how far a
            pixel ends from its start after following the flow there and back. None if it was not
            computed.
    """

    flow: Flow
    fb_error: FbErrorMap | None = None

    def round(self) -> "FlowResult":
        """Round the flow and its error to the precision with which flow files store them.

        The Python API rounds like this, so that its numbers equal those of the workflow.

        Returns:
            A float32 copy. The flow is in multiples of 1/128 pixel, or of a coarser unit if it
            exceeds 255 pixels. The forward-backward error has the precision of float16.
        """
        unit = choose_flow_unit(self.flow)
        flow = (np.rint(self.flow / unit) * unit).astype(np.float32)
        if self.fb_error is None:
            return FlowResult(flow)
        return FlowResult(flow, self.fb_error.astype(np.float16).astype(np.float32))


@dataclass(frozen=True)
class JointFlow:
    """The optical flow at one person's keypoints, as short tracks that start in every frame.

    The pose refinement needs only these tracks, and no dense flow. All values are in pixels of the
    frames.

    Attributes:
        tracks: The tracked positions, shape (steps, T, 14, 2). Element [k, t] is where the
            keypoints of frame t have moved to in frame t + k + 1. It is NaN if the track is lost,
            or if the sequence ends before that frame.
        fb_error: The forward-backward error of each track into the next frame, shape (T-1, 14).
        votes: For each low-confidence keypoint, the position predicted by tracking confident
            keypoints from neighbouring frames, shape (T, 14, 2). It is NaN for the other keypoints,
            and where the predictions disagree. None if no predictions were made.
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
        """Create a `JointFlow` from keypoint displacements in pixels of the original video.

        A `JointFlow` stores where the optical flow moves each keypoint. It stores positions, in
        pixels of the frames. So this method adds the displacements to the keypoints, and converts
        the coordinates.

        Args:
            keypoints: The detected 2D keypoints, in pixels of the frames, shape (T, 14, 2).
            header: The frame numbers, timestamps and crop of the T frames selected for processing.
            flow: The displacement of each keypoint after 1, 2 and 3 frames, in pixels of the
                original video, shape (T, 3, 14, 2).
            fb_error: The forward-backward error of each track into the next frame, in pixels of the
                original video, shape (T, 14).
            votes: A suggested correction for each low-confidence keypoint: the offset to the
                position found by tracking that joint from neighbouring frames. In pixels of the
                original video, shape (T, 14, 2).

        Returns:
            The tracked and the suggested positions, in pixels of the frames.
        """
        transform = header.crop
        starts = transform.to_video(keypoints).astype(np.float32)
        tracks = np.empty((TRACK_STEPS, *keypoints.shape), np.float32)
        for step in range(TRACK_STEPS):
            # A track ends in a later frame, whose crop may differ. So the ends are shifted to that
            # frame, converted, and shifted back. Ends beyond the last frame become NaN.
            ends = np.roll(starts + flow[:, step], step + 1, 0)
            ends[: step + 1] = np.nan
            tracks[step] = transform.to_frame(ends)
            tracks[step] = np.roll(tracks[step], -step - 1, 0)
        scale = np.mean(transform.scale, axis=-1, keepdims=True)
        votes = transform.to_frame(starts + votes).astype(np.float32)
        return cls(tracks, (scale * fb_error)[:-1].astype(np.float32), votes)


@dataclass(frozen=True)
class BackgroundFlow:
    """The motion of a video's background in T frames, as homographies between consecutive frames.

    All values are in pixels of the original video. A frame's values are NaN if the motion is
    unknown, as with a blank background or after a cut. Element 0 of each array is ignored, because
    the first frame has no predecessor.

    Attributes:
        homography: Maps background points from frame t-1 to frame t, shape (T, 3, 3).
        centre: The mean (x, y) of the points to which each homography was fitted, shape (T, 2).
        spread: The standard deviation of those points in x and y, shape (T, 2).
    """

    homography: Float[np.ndarray, "T 3 3"]
    centre: Float[np.ndarray, "T 2"]
    spread: Float[np.ndarray, "T 2"]

    def select_frames(self, frames: slice) -> "BackgroundFlow":
        """Return the background motion of only the consecutive frames that a slice selects."""
        return BackgroundFlow(*(values[frames] for values in vars(self).values()))


class SparseFlow(NamedTuple):
    """The optical flow that the pose refinement needs: at the keypoints, and of the background.

    Attributes:
        joints: The tracks of one person's keypoints.
        background: The motion of the background, which shows how the camera moves.
    """

    joints: JointFlow
    background: BackgroundFlow
