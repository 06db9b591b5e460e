"""The tracks of all people in a video."""

from dataclasses import dataclass, field, replace
from typing import NamedTuple

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices, Joints2D, Person, Size
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import Skeleton
from flowpose.types.flow import BackgroundFlow, JointFlow, SparseFlow


class Shot(NamedTuple):
    """The numbers of the frames that were searched in a shot, and its black bars in px."""

    searched: range
    bars: Size


@dataclass(frozen=True)
class People:
    """The tracks of all people in a video, with one row for each person in each frame.

    Attributes:
        frames: The frame number of each row in the video, ascending, shape (n,).
        numbers: The person of each row, from 1. People who are larger, move more, are more
            central or are visible for longer have smaller numbers.
        boxes: Left, top, right and bottom in px of the video, shape (n, 4).
        joints_2d: Positions in px of the video, shape (n, J, 2).
        joints_3d: Positions relative to the middle of the hips in m, shape (n, J, 3). The axes are
            x right, y down and z forward.
        confidence: From 0 to 1, shape (n, J). It is 0 where another person occludes the joint.
        scores: How sure each pose is, from 0 to 1, shape (n,); see docs/detectors.md.
        flow: How far the optical flow has moved the METRO_14 joints after 1, 2, ... of the frames
            that were searched, px of the video, shape (n, steps, 14, 2); NaN where unknown.
        fb_error: The forward-backward error of its first step, px of the video, shape (n, 14).
        skeleton: The J joints.
        header: The video, and the times of all its frames.
        searched: The numbers of the frames that the key `frames` selects.
        background: The flow of the background, with a row for each searched frame of the shots.
        estimator: The name, version and licence of the pose estimator.
        ending_at_crossing: The people whose track ends where they cannot be told from another one.
        doubts: Why a track may be no person, by the numbers of the unsure ones. These come last.
        spectators: The numbers of those who are small beside the main person of their shot, and
            hardly move.
        motionless: The numbers of those who do not move at all.
        prominence: That of each person, summed over their frames. It gives their order.
        shots: Those with enough frames for a pose. Each person is in one of them.
        warnings: Those of the search.
    """

    frames: Indices
    numbers: Indices
    boxes: Float[np.ndarray, "n 4"]
    joints_2d: Float[np.ndarray, "n J 2"]
    joints_3d: Float[np.ndarray, "n J 3"]
    confidence: Float[np.ndarray, "n J"]
    scores: Float[np.ndarray, "n"]
    flow: Float[np.ndarray, "n steps 14 2"]
    fb_error: Float[np.ndarray, "n 14"]
    skeleton: Skeleton
    header: FramesHeader
    searched: range
    background: BackgroundFlow
    estimator: str
    ending_at_crossing: tuple[int, ...] = ()
    doubts: dict[int, str] = field(default_factory=dict)
    spectators: tuple[int, ...] = ()
    motionless: tuple[int, ...] = ()
    prominence: tuple[float, ...] = ()
    shots: tuple[Shot, ...] = ()
    warnings: tuple[str, ...] = ()

    @property
    def count(self) -> int:
        """The number of people, with the spectators."""
        return int(self.numbers.max(initial=0))

    @property
    def span(self) -> range:
        """The frames from the first row to the last."""
        return range(self.frames[0], self.frames[-1] + 1)

    def select_person(self, number: int) -> "People":
        """Copy the rows of one person. `searched`, `background` and the bars are their shot's."""
        rows = self.numbers == number
        # A copy of an hour would take 100 MB.
        track, start = self if rows.all() else self.select_rows(rows), 0
        for shot in self.shots if rows.any() else ():
            if int(track.frames[0]) in shot.searched:
                return replace(
                    track,
                    header=self.describe_video(shot),
                    searched=shot.searched,
                    background=self.background.select_frames(
                        slice(start, start + len(shot.searched))
                    ),
                    shots=(shot,),
                )
            start += len(shot.searched)
        return track

    def describe_video(self, shot: Shot) -> FramesHeader:
        """Copy the header with the black bars of a shot, on which its focal length depends."""
        return replace(self.header, video=replace(self.header.video, bars=shot.bars))

    def select_rows(self, rows: np.ndarray) -> "People":
        """Copy some rows, given by their indices or by a boolean mask of shape (n,)."""
        arrays = {name: item for name, item in vars(self).items() if isinstance(item, np.ndarray)}
        return replace(self, **{name: item[rows] for name, item in arrays.items()})

    def select_flow(self, keypoints: Joints2D, header: FramesHeader) -> SparseFlow | None:
        """Select the flow of a sequence, after `select_person`.

        Args:
            keypoints: This person's joints in px of the frames, shape (T, 14, 2).

        Returns:
            The flow at the keypoints in px of the frames, and that of the background. None if the
            frames are not consecutive ones of those that were searched.
        """
        used = header.frame_range
        first = self.searched.index(used.start) if used.start in self.searched else 0
        frames = slice(first, first + len(used))
        if self.searched[frames] != used:
            return None
        # Frames without the person get any row: their keypoints are NaN, and so are their tracks.
        rows = np.searchsorted(self.frames, header.index).clip(max=len(self.frames) - 1)
        flow = JointFlow.from_video_px(self.flow[rows], self.fb_error[rows], keypoints, header)
        return SparseFlow(flow, self.background.select_frames(frames))


@dataclass(frozen=True)
class Tracks:
    """The people of a video as a source of estimates.

    Attributes:
        source: Where they come from, for messages.
        person: The one to use. None leaves the choice to the key `person`.
    """

    people: People
    source: str
    person: Person | None = None
