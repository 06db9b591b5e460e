"""The results of `video_poses`: one person, and everybody in a video."""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import pandas as pd
from jaxtyping import Float

from flowpose._utils.streams import LazyStream
from flowpose.api.clip import make_progress_bar
from flowpose.api.flows import OpticalFlow
from flowpose.api.networks import count_threads
from flowpose.arrays import File, Indices, JointMask, Points2D, Points3D, Times
from flowpose.errors import check
from flowpose.exports.pose_formats import write_coco
from flowpose.exports.writers import export_pose
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.joint_angles import name_angles
from flowpose.io.storage.atomic import check_no_files
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.provenance import Provenance
from flowpose.io.storage.shots_file import tabulate_shots
from flowpose.io.video.file_names import name_video
from flowpose.io.video.frame_selection import select_span
from flowpose.io.video.snapshot import Snapshot
from flowpose.io.video.source import VideoSource
from flowpose.people.person import compare_poses, to_single_precision
from flowpose.people.scene import Scene
from flowpose.settings import VideoSettings
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Pose
from flowpose.viz.flow_panels import FlowPanels
from flowpose.viz.overlay import write_overlay
from flowpose.viz.page import draw_page


class Person:
    """One person in T frames, with J joints: 14, or 18 with the feet.

    Args:
        clip: A `Clip`. You need this call only for your own experiments.
        pose: A result for that clip, such as that of `refine_pose`.

    Examples:
        >>> angles = flowpose.Person(clip, pose).angles
        >>> bool(0 < angles["left shoulder elevation"].mean() < 90)
        True
    """

    def __init__(self, clip: InitialEstimate, pose: Pose) -> None:
        self._guide = clip.header, pose
        poses = to_single_precision(clip.pose), to_single_precision(pose)
        self._comparison = compare_poses(*poses, clip.header, clip.track)

    @property
    def joints(self) -> tuple[str, ...]:
        """The names of the J joints."""
        return self._comparison.skeleton.joints

    @property
    def joints_world(self) -> Points3D:
        """The joints in m, shape (T, J, 3). A shot's people share the axes. The ground is y = 0."""
        return self._comparison.joints_world

    @property
    def joints_camera(self) -> Points3D:
        """The same from the camera of the person's first frame: x right, y down and z forward."""
        return self._comparison.after.joints_3d

    @property
    def joints_2d(self) -> Points2D:
        """The joints in px of the video, shape (T, J, 2)."""
        return self._comparison.after.joints_2d

    @property
    def seen(self) -> JointMask:
        """Which joints are seen, shape (T, J). The others are guessed."""
        return self._comparison.visible

    @property
    def frames(self) -> Indices:
        """The numbers of the T frames in the video."""
        return self._comparison.header.index.copy()

    @property
    def shot(self) -> int:
        """The number of the person's shot, from 1."""
        return self._comparison.shot

    @property
    def time(self) -> Times:
        """The time of each frame, s after the first one of the video."""
        return self._comparison.header.time

    @property
    def score(self) -> Float[np.ndarray, "T"]:
        """How sure the tracker is of each frame's pose, from 0 to 1 (docs/detectors.md).

        It is 0 in frames without a pose, and NaN if another tool has found the person.
        """
        return self._comparison.scores

    @property
    def sure(self) -> bool:
        """False if the track may be of an animal or an object. A warning then says why."""
        return not self._comparison.track.doubt

    @property
    def angles(self) -> pd.DataFrame:
        """The joint angles in degrees, with a row for each time; NaN for undetected joints."""
        angles = name_angles(self._comparison.angles(self._comparison.after))
        return pd.DataFrame(angles, index=pd.Index(self.time, name="time (s)"), dtype=float)

    @property
    def uncertain(self) -> pd.DataFrame:
        """Which of the `angles` may be far off. `angles.mask(uncertain)` leaves them out."""
        masks = name_angles(self._comparison.uncertain)
        return pd.DataFrame(masks, index=pd.Index(self.time, name="time (s)"))

    def save(self, path: File) -> None:
        """Write the pose in the format that the suffix names (docs/exports.md).

        Args:
            path: Ends with `.npz`, `.csv`, `.trc`, `.c3d`, `.bvh` or `.coco.json`. Or it is a new
                folder whose name ends with `openpose`.

        Raises:
            InputError: The suffix is unknown, or its format needs joints that are missing.
        """
        if str(path).rstrip("/").endswith("openpose"):
            check_no_files(Path(path))
        export_pose(Path(path), self._comparison)


class VideoPoses(dict[int, Person]):
    """The people of a video by their numbers, from 1. `del people[2]` leaves one out.

    Attributes:
        shots: A table with the first and the last frame of each shot, and their times in s.
        warnings: Those of the call.
    """

    def __init__(
        self,
        people: Mapping[int, Person],
        video: Snapshot,
        header: FramesHeader,
        settings: VideoSettings,
        warnings: list[str],
    ) -> None:
        super().__init__(people)
        self._video, self._header, self.warnings = video, header, warnings
        self._settings, self._span = settings, select_span(settings.frames, video.header.time)
        self.shots = tabulate_shots(video.header.select(self._span).with_cuts(header.video.cuts))

    def save(
        self, path: File, flows: OpticalFlow | None = None, *, links: Sequence[str] = ()
    ) -> None:
        """Write one file with everybody.

        Args:
            path: An `.html` page, an `.mp4` with the skeletons, or a `.coco.json`. A page also
                writes its video beside it, with the suffix `.html.mp4`.
            flows: A result of `video_flow` for the same frames, which the first two then show.
            links: Paths from a page's folder to which it links. One in `people/2/` is shown beside
                the angles of person 2.

        Raises:
            InputError: The suffix is unknown, or the video has changed.
        """
        path, poses = Path(path), {number: person._comparison for number, person in self.items()}
        if path.name.endswith(".coco.json"):
            check(flows is None, path, "it cannot have flows")
            check(poses, path, "nobody has a pose")
            return write_coco(path, *poses.values())
        remedy = "use .html, .mp4 or .coco.json, or save one person"
        check(path.suffix in (".html", ".mp4"), path, "unknown format", remedy)
        (video := self._video).check_unchanged()
        video.check_output(path)
        scene = Scene(poses, self._header, tuple(self.warnings))
        title = name_video(str(video.source))
        images = VideoSource(video.source, count_threads(), video.fps, make_progress_bar("Drawing"))
        with ExitStack() as stack:
            panels = None if flows is None else self._open_panels(flows, stack)
            if path.suffix == ".html":
                draw_page(
                    path, f"{path}.mp4", scene, images, title=title, flows=panels, links=links
                )
            else:
                write_overlay(path, images, scene, title=title, flows=panels)

    def _open_panels(self, flows: OpticalFlow, stack: ExitStack) -> FlowPanels:
        """The panels read some pairs twice, so lazy flows go into a temporary file."""
        source, pairs, index = flows._source, flows._pairs, self._header.index
        frames = flows._header.frame_range
        covers = frames[0] <= index[0] and index[-1] < frames[-1] + frames.step
        is_same = source.video.digest == self._video.digest
        check(covers and is_same, "flows", "they are of other frames than these people")
        if not callable(results := source.results):
            return FlowPanels(flows._header, {"flow": LazyStream(lambda t: results[t].flow, pairs)})
        file = Path(stack.enter_context(TemporaryDirectory()), "flow.h5")
        write_flows(file, (item for (item,) in source.read(pairs)), Provenance("", {}, 0, "", {}))
        return FlowPanels(flows._header, {"flow": stack.enter_context(open_flows(file))})
