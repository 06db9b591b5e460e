"""The people whom a source has found in a video. CONTRIBUTING.md draws their way."""

from dataclasses import dataclass, field, replace
from typing import NamedTuple

import numpy as np
from jaxtyping import Float, Shaped

from flowpose.arrays import Indices, Joints2D, PersonChoice, Size
from flowpose.errors import check, format_count
from flowpose.formats import PoseAxes
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import Skeleton, is_mediapipe
from flowpose.geometry.vectors import mask_points
from flowpose.geometry.weak_perspective import WeakCamera
from flowpose.types.flow import BackgroundFlow, JointFlow, SparseFlow


class Shot(NamedTuple):
    """The numbers of the frames that were searched in a shot, and its black bars in px."""

    searched: range
    bars: Size


@dataclass(frozen=True, kw_only=True)
class People:
    """Everybody in a video, with one row for each person in each frame. Unknown values are NaN.

    Attributes:
        source: The video, the file or the model, for messages.
        header: The video, and the times of at least the frames that are used.
        skeleton: The J joints.
        frames: The frame number of each row in the video, ascending, shape (n,).
        numbers: The person of each row, from 1. People who are larger, move more, are more
            central or are visible for longer have smaller numbers.
        boxes: Left, top, right and bottom in px of the video, shape (n, 4).
        joints_2d: Positions in px of the video, shape (n, J, 2).
        confidence: Theirs, from 0 to 1, shape (n, J). It is 0 for joints that are not detected.
        joints_3d: Positions in m with any origin, shape (n, J, 3).
        scores: How sure each pose is, from 0 to 1, shape (n,); see docs/detectors.md.
        tool_ids: The ID that another tool has given to the person of each row, as text, shape (n,).
            It is "" for a row without an ID. None if the source promises to follow one person, or
            is flowpose's tracker.
        axes: Those of `joints_3d`: of each frame's "camera"; of a virtual camera that looks at the
            person, if the estimator saw only a "crop"; or any fixed ones of the "world".
        weak_camera: The estimator's own camera for each row, which projects `joints_3d`.
        needs_checks: False if the rows are known to be of this video, to have the right units and
            axes, and to follow one person each.
        clamped_to_image: Whether the detector may put a joint that is outside the image at the
            image's edge.
        may_have_bad_frames: Whether single frames may show an outlier or another person.
        flow: How far the optical flow has moved the METRO_14 joints after 1, 2, ... of the frames
            that were searched, px of the video, shape (n, steps, 14, 2).
        fb_error: The forward-backward error of its first step, px of the video, shape (n, 14).
        votes: How far the votes move each doubtful keypoint, px of the video, shape (n, 14, 2).
        background: The flow of the background, with a row for each searched frame of the shots.
        searched: The numbers of the frames that the key `frames` selects.
        shots: Those that were searched, if the cuts and the black bars are known.
        estimator: The name, version and licence of the pose estimator.
        ending_at_crossing: The people whose track ends where they cannot be told from another one.
        doubts: Why a track may be no person, by the numbers of the unsure ones. These come last.
        spectators: The numbers of those who are small beside the main person of their shot, and
            hardly move.
        motionless: The numbers of those who do not move at all.
        prominence: That of each person, summed over their frames. It gives their order.
    """

    source: str
    header: FramesHeader
    skeleton: Skeleton
    frames: Indices
    numbers: Indices
    boxes: Float[np.ndarray, "n 4"]
    joints_2d: Float[np.ndarray, "n J 2"]
    confidence: Float[np.ndarray, "n J"]
    joints_3d: Float[np.ndarray, "n J 3"]
    scores: Float[np.ndarray, "n"]
    tool_ids: Shaped[np.ndarray, "n"] | None = None
    axes: PoseAxes = "camera"
    weak_camera: WeakCamera | None = None
    needs_checks: bool = True
    clamped_to_image: bool = True
    may_have_bad_frames: bool = True
    flow: Float[np.ndarray, "n steps 14 2"] | None = None
    fb_error: Float[np.ndarray, "n 14"] | None = None
    votes: Float[np.ndarray, "n 14 2"] | None = None
    background: BackgroundFlow | None = None
    searched: range = range(0)
    shots: tuple[Shot, ...] = ()
    estimator: str = ""
    ending_at_crossing: tuple[int, ...] = ()
    doubts: dict[int, str] = field(default_factory=dict)
    spectators: tuple[int, ...] = ()
    motionless: tuple[int, ...] = ()
    prominence: tuple[float, ...] = ()

    @property
    def count(self) -> int:
        """The number of people, with the spectators and with those who have no rows here."""
        return max(int(self.numbers.max(initial=0)), len(self.prominence))

    @property
    def span(self) -> range:
        """The frames from the first row to the last."""
        return range(self.frames[0], self.frames[-1] + 1)

    @property
    def keypoints(self) -> Float[np.ndarray, "n J 2"]:
        """`joints_2d`, with NaN where the confidence is 0."""
        return mask_points(self.joints_2d, self.confidence > 0)

    @property
    def has_boxes(self) -> bool:
        """Whether the source says where the people are. If not, it has only one in each shot."""
        return not (len(self.boxes) and np.isnan(self.boxes).all())

    @property
    def needs_lifting(self) -> bool:
        """Whether the 3D joints are as MediaPipe gives them. They are then lifted anew."""
        return self.axes == "crop" and is_mediapipe(self.skeleton)

    def get_tool_id(self, number: int) -> str:
        """Get the ID that another tool has given to the person with this number, if any."""
        return "" if self.tool_ids is None else str(max(self.tool_ids[self.numbers == number]))

    def select_person(self, person: PersonChoice) -> "People":
        """Copy the rows of one person. `searched`, `background` and the bars are their shot's.

        Args:
            person: Their number, or "largest" for number 1.

        Raises:
            InputError: There is no such person.
        """
        check(self.count, self.source, "nobody was found in the frames selected for processing")
        number = 1 if person == "largest" else int(person)
        problem = f"{self.source} has only {format_count(self.count, 'person', 'people')}"
        check(number <= self.count, f"person: {person}", problem, "people are numbered from 1")
        rows = self.numbers == number
        check(rows.any(), self.source, f"there are no estimates for person {number}")
        # Avoid a needless copy: the rows of one hour take 100 MB.
        track, start = self if rows.all() else self.select_rows(rows), 0
        for shot in self.shots:
            stop = start + len(shot.searched)
            if shot.searched.start <= track.frames[0] < shot.searched.stop:
                return replace(
                    track,
                    header=replace(self.header, video=replace(self.header.video, bars=shot.bars)),
                    searched=shot.searched,
                    background=self.background
                    and self.background.select_frames(slice(start, stop)),
                    shots=(shot,),
                )
            start = stop
        return track

    def select_rows(self, rows: np.ndarray) -> "People":
        """Copy some rows, given by their indices or by a boolean mask of shape (n,)."""
        arrays = {name: x[rows] for name, x in vars(self).items() if isinstance(x, np.ndarray)}
        camera = self.weak_camera and self.weak_camera.apply(lambda values: values[rows])
        return replace(self, weak_camera=camera, **arrays)

    def select_flow(self, keypoints: Joints2D, header: FramesHeader) -> SparseFlow | None:
        """Select the flow of a sequence, after `select_person`.

        Args:
            keypoints: This person's joints in px of the frames, shape (T, 14, 2).

        Returns:
            The flow at the keypoints in px of the frames, and that of the background. None if it
            was not measured in exactly these frames.
        """
        if self.flow is None or self.background is None:
            return None
        used = header.frame_range
        first = self.searched.index(used.start) if used.start in self.searched else 0
        frames = slice(first, first + len(used))
        if self.searched[frames] != used:
            return None
        rows = np.searchsorted(self.frames, header.index).clip(max=len(self.frames) - 1)
        columns = {name: getattr(self, name)[rows] for name in ("flow", "fb_error", "votes")}
        for values in columns.values():
            values[self.frames[rows] != header.index] = np.nan
        flow = JointFlow.from_video_px(keypoints, header, **columns)
        return SparseFlow(flow, self.background.select_frames(frames))
