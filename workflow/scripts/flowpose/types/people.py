"""The `People` table, which holds the 2D keypoints and 3D poses of everybody in a video.

Every source of estimates returns this type: flowpose's own tracker, a user's pose model, and the
readers of other tools' files. Later steps therefore need not know which tool the data came from.
"""

from dataclasses import dataclass, field, replace
from typing import Literal, NamedTuple

import numpy as np
from jaxtyping import Float, Shaped

from flowpose.arrays import Indices, Joints2D, PersonChoice, Size
from flowpose.doubts import Doubt
from flowpose.errors import check, format_count
from flowpose.formats import PoseAxes
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.joint_names import is_mediapipe
from flowpose.geometry.skeletons import FACE, Skeleton, convert_joints
from flowpose.geometry.vectors import mask_points
from flowpose.geometry.weak_perspective import WeakCamera
from flowpose.types.flow import BackgroundFlow, JointFlow, SparseFlow


class Shot(NamedTuple):
    """One shot of a video (the part between two cuts), as processed by the person tracker.

    Attributes:
        searched: The numbers of the shot's frames in which the tracker has looked for people.
        bars: The size of the black letterbox bars in px: the width of those at the left and right,
            and the height of those at the top and bottom.
    """

    searched: range
    bars: Size


@dataclass(frozen=True, kw_only=True)
class People:
    """A table of the 2D keypoints and 3D poses of all people in a video.

    Each of the n rows describes one person in one frame, with J joints. Unknown values are NaN.
    "The tracker" is flowpose's built-in person tracker, which is the main source of the attributes
    from `flow` on. A shot is the part of a video between two cuts.

    Attributes:
        source: The name of the video, file or model that the data came from, for messages.
        header: The properties of the video, such as its size, and the timestamps of the processed
            frames.
        skeleton: The names of the J joints.
        frames: The frame number of each row in the video, ascending, shape (n,).
        numbers: The number of the person in each row, from 1, shape (n,). People who are larger,
            move more, are more central or are visible for longer have smaller numbers.
        boxes: The bounding boxes as left, top, right and bottom in px of the original video, shape
            (n, 4).
        joints_2d: The 2D joint positions in px of the original video, shape (n, J, 2).
        confidence: The confidence of each 2D joint, from 0 to 1, shape (n, J). Undetected joints
            have the confidence 0.
        joints_3d: The 3D joint positions in m, with any origin, shape (n, J, 3).
        scores: The tracker's confidence in each whole pose, from 0 to 1, shape (n,).
            docs/explanations/tracker.md explains how it is computed.
        tool_ids: The ID that another tool has given to the person in each row, as text, shape (n,).
            A row without an ID has "". The field is None for flowpose's tracker, and for formats
            that hold only one person.
        axes: The coordinate axes of `joints_3d`. "camera" means the camera of each frame. "crop"
            means a virtual camera that looks straight at the person, as for an estimator that saw
            only a crop. "world" means any axes that are fixed in the scene. "unstated" is read as
            "camera", until labels contradict that.
        weak_camera: The estimator's own weak-perspective camera for each row, which projects
            `joints_3d` into the image. Only METRO's files have one.
        needs_checks: Whether the data must be checked for mistakes such as a wrong unit, wrong axes
            or another video. Only flowpose's tracker sets this to False. The checks only raise
            errors or warnings, and never change the data.
        clamped_to_image: Whether the detector puts joints that are outside the image at the image's
            edge, as heatmap detectors do. Keypoints near the edge are then ignored. flowpose's
            tracker can place joints beyond the edge, so it sets this to False.
        may_have_bad_frames: Whether some frames may hold an outlier or another person. Frames in
            which the person jumps impossibly far are then treated as missing. flowpose's tracker
            follows each person from frame to frame, so it sets this to False.
        flow: How far the optical flow moves each of the 14 main joints (METRO_14) over the next 1,
            2, ... tracked frames, in px of the original video, shape (n, steps, 14, 2).
        fb_error: The forward-backward error of the flow to the next frame, in px of the original
            video, shape (n, 14).
        votes: A suggested offset for each low-confidence keypoint, found by tracking the same joint
            from neighbouring frames. In px of the original video, shape (n, 14, 2).
        background: The optical flow of the background, with one entry for each frame in which the
            tracker has looked for people.
        searched: The numbers of the frames in which the tracker has looked for people, as selected
            by the config key `frames`. The range is empty if the tracker was not involved.
        shots: The frame range and the size of the black letterbox bars of each shot. Empty if the
            cuts are unknown.
        estimator: The name, version and licence of the pose estimator.
        ending_at_crossing: The numbers of the people whose track ends where they can no longer be
            distinguished from another person.
        unsure: The tracks that may be false detections. Each track's number is mapped to the reason
            for the doubt. These tracks are numbered last.
        spectators: The numbers of the people who hardly move, and are small compared with the most
            prominent person of their shot.
        motionless: The numbers of the people who do not move at all.
        prominence: Each person's score of size, centrality and motion, summed over their frames.
            People are numbered in decreasing order of this score.
        doubts: The known reasons why the whole table may be wrong, such as damaged frames.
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
    axes: PoseAxes | Literal["unstated"] = "camera"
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
    unsure: dict[int, str] = field(default_factory=dict)
    spectators: tuple[int, ...] = ()
    motionless: tuple[int, ...] = ()
    prominence: tuple[float, ...] = ()
    doubts: tuple[Doubt, ...] = ()

    @property
    def count(self) -> int:
        """The number of people found in the video, even if this table holds only some of them."""
        return max(int(self.numbers.max(initial=0)), len(self.prominence))

    @property
    def span(self) -> range:
        """The range of video frame numbers from the first detection to the last, both included."""
        return range(self.frames[0], self.frames[-1] + 1)

    @property
    def keypoints(self) -> Float[np.ndarray, "n J 2"]:
        """The 2D joints in px of the video, shape (n, J, 2), with NaN for undetected joints."""
        return mask_points(self.joints_2d, self.confidence > 0)

    @property
    def has_boxes(self) -> bool:
        """Whether this table of detections has bounding boxes.

        The result is False if the table has rows but all their boxes are NaN. That happens if a
        file has only 3D poses and no 2D joints.
        """
        return not (len(self.boxes) and np.isnan(self.boxes).all())

    @property
    def needs_lifting(self) -> bool:
        """Whether the depth of the 3D joints should be re-estimated by a 2D-to-3D lifting network.

        This is true only for the raw 3D output of MediaPipe Pose. That output is recognised by its
        joint names, and by axes that are aligned with the person's image crop (`axes == "crop"`).
        """
        return self.axes == "crop" and is_mediapipe(self.skeleton)

    def spread(self, values: np.ndarray, frames: Indices) -> np.ndarray:
        """Give one person's values, which have an entry for each row, one for each of `frames`.

        Frames without a detection get 0, and so do NaN values.
        """
        result = np.zeros((len(frames), *values.shape[1:]), np.float32)
        result[np.isin(frames, self.frames)] = values[np.isin(self.frames, frames)]
        return np.nan_to_num(result)

    def find_face(self, frames: Indices) -> Float[np.ndarray, "T 5 3"] | None:
        """Return one person's face in some frames, as `TrackInfo.face` has it, or None."""
        face = convert_joints(np.dstack([self.joints_2d, self.confidence]), self.skeleton, FACE)
        return None if np.isnan(face).all() else self.spread(face, frames)

    def get_tool_id(self, number: int) -> str:
        """Look up the ID that another tool has given to one of the people.

        Args:
            number: flowpose's number of the person, from 1.

        Returns:
            The tool's ID as text, or "" if the person has none.
        """
        return "" if self.tool_ids is None else str(max(self.tool_ids[self.numbers == number]))

    def select_person(self, person: PersonChoice) -> "People":
        """Extract one person's detections from this table of all people, as a new table.

        In an edited video, each person belongs to one shot (the part between two cuts). The new
        table keeps only that shot's metadata, such as its frame range and background motion.

        Args:
            person: The person's ID number, from 1. "largest" means number 1, the most prominent
                person.

        Returns:
            A table with only this person's rows. The person keeps their number.

        Raises:
            InputError: There is no such person, or the table has no rows for them.
        """
        problem = "nobody was found in the frames selected for processing"
        check(self.count, self.source, problem, "use the setting `frames` to select other frames")
        number = 1 if person == "largest" else int(person)
        problem = f"{self.source} has only {format_count(self.count, 'person', 'people')}"
        check(number <= self.count, f"person: {person}", problem, "people are numbered from 1")
        rows = self.numbers == number
        problem = f"there are no estimates for person {number}"
        check(rows.any(), self.source, problem, "choose another person")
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
        """Return a copy of this table with only the given rows. A row is one person in one frame.

        Fields that describe the whole video, such as `header`, are unchanged.

        Args:
            rows: The indices of the rows, or a boolean mask of shape (n,).
        """
        arrays = {name: x[rows] for name, x in vars(self).items() if isinstance(x, np.ndarray)}
        camera = self.weak_camera and self.weak_camera.apply(lambda values: values[rows])
        return replace(self, weak_camera=camera, **arrays)

    def select_flow(self, keypoints: Joints2D, header: FramesHeader) -> SparseFlow | None:
        """Return the optical flow at one person's joints that the person tracker has stored here.

        Reusing this flow saves decoding the video again. This table must hold a single person, so
        call `select_person` first.

        Args:
            keypoints: The person's 2D joints in px of the frames, shape (T, 14, 2). The flow starts
                at these points.
            header: The T frames for which the flow is needed, with their crop.

        Returns:
            The flow at the keypoints, in px of the frames, and the flow of the background. The
            result is None if no flow is stored for these frames, for example because the tracker
            ran at another frame rate.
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
