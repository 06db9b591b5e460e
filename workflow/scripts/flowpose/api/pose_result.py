"""The class `VideoPoses`: the 3D poses of all people in a video, as `video_poses` returns them."""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from functools import cached_property
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from flowpose._utils.streams import LazyStream
from flowpose.api.clip import make_progress_bar
from flowpose.api.flows import OpticalFlow
from flowpose.api.networks import count_threads
from flowpose.arrays import File, Flows
from flowpose.doubts import Doubt, gather_doubts
from flowpose.errors import check
from flowpose.exports.pose_formats import write_coco
from flowpose.frames.video.file_names import name_video
from flowpose.frames.video.snapshot import Snapshot
from flowpose.frames.video.source import VideoSource
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.provenance import Provenance
from flowpose.io.storage.shots_file import tabulate_shots
from flowpose.people.person import Person
from flowpose.settings import VideoSettings
from flowpose.viz.flow_panels import FlowPanels
from flowpose.viz.overlay import draw_moments, write_overlay
from flowpose.viz.page import draw_page
from flowpose.viz.summary import summarise_people

if TYPE_CHECKING:
    import pandas as pd


class VideoPoses(dict[int, Person]):
    """The people of a video with their 3D poses, as a dictionary from their numbers to `Person`s.

    `video_poses` returns this class. The people are numbered from 1, and person 1 is the most
    prominent one. To leave a person out of the saved files and of `video_flow`, delete the entry,
    as in `del people[2]`. A Jupyter notebook shows a few frames with the skeletons.

    Attributes:
        warnings: The warnings that were logged while the poses were estimated.
        video: The opened video, with a hash that tells whether the file has changed since.
        settings: The validated arguments that describe the video, such as `frames` and `cuts`.
        span: The range of frame numbers between the chosen start and end. It includes every frame,
            even if only every n-th one was processed.
        header: The frame numbers and timestamps of the processed frames, and the frames at which a
            new shot begins.

    Examples:
        >>> people = flowpose.video_poses(video, person=1, frames={"end": 0.1})
        >>> list(people), people[1].frames.tolist()
        ([1], [0, 2, 4])
        >>> people.shots["first_frame"].tolist()
        [0]
    """

    def __init__(
        self,
        people: Mapping[int, Person],
        video: Snapshot,
        header: FramesHeader,
        whole: FramesHeader,
        settings: VideoSettings,
        warnings: list[str],
        doubts: Sequence[Doubt] = (),
    ) -> None:
        super().__init__(people)
        self.video, self.header, self.warnings = video, header, warnings
        self.settings, self.span = settings, whole.frame_range
        self._whole, self._doubts = whole, doubts

    @cached_property
    def shots(self) -> "pd.DataFrame":
        """A table with a row for each shot: its first and last frame, and their times in s."""
        return tabulate_shots(self._whole)

    @property
    def doubts(self) -> tuple[Doubt, ...]:
        """The known reasons why any of the poses may be wrong (docs/reference/doubts.md)."""
        return gather_doubts(*self._doubts, *self.values())

    def __missing__(self, number: int) -> Person:
        found = f"the people are {list(self)}"
        raise KeyError(f"there is no person {number!r}: the numbers start at 1, and {found}")

    def __repr__(self) -> str:
        first_lines = (repr(person).partition("\n")[0] for person in self.values())
        return "\n".join([summarise_people(self, self.header), *first_lines])

    def _repr_png_(self) -> bytes:
        """Draw the skeletons over a few frames of the video, as a PNG for Jupyter."""
        self.video.check_unchanged()
        return draw_moments(VideoSource(self.video.source, fps=self.video.fps), self, self.header)

    def save(
        self, path: File, flows: OpticalFlow | None = None, *, links: Sequence[str] = ()
    ) -> None:
        """Write all people into one file: a web page, a video with skeletons, or COCO keypoints.

        For the files of a single person, such as BVH, call `people[1].save`.

        Args:
            path: The file to write, whose suffix chooses the format: `.html` for an interactive
                page, `.mp4` for the video with the skeletons drawn over it, or `.coco.json` for the
                2D keypoints. A page needs a video file, which is written beside it with the suffix
                `.html.mp4`.
            flows: An optical flow to show in the page or the video, from `video_flow` for the same
                frames. To save time, pass a slice such as `flows[::3]`, which computes only every
                third flow. The skipped frames then show the previous flow, warped to follow the
                image.
            links: Files for which the web page shows links, as paths relative to the page's folder.
                A file in the folder `people/2/`, for example, is linked beside the joint angles of
                person 2.

        Raises:
            InputError: The suffix is unknown, the flows do not fit the poses or the format, or the
                video has changed.
        """
        path = Path(path)
        if path.name.endswith(".coco.json"):
            check(flows is None, path, "a COCO file cannot store flows", "leave out the flows")
            check(self, path, "there is nothing to write, as no person has a pose")
            return write_coco(path, *self.values())
        remedy = "use .html, .mp4 or .coco.json, or save one person"
        check(path.suffix in (".html", ".mp4"), path, "unknown format", remedy)
        (video := self.video).check_unchanged()
        video.check_output(path)
        title = name_video(str(video.source))
        images = VideoSource(video.source, count_threads(), video.fps, make_progress_bar("Drawing"))
        with ExitStack() as stack:
            panels = None if flows is None else self._open_panels(flows, stack)
            if path.suffix == ".html":
                own = self.doubts
                of_flows = [item.message for item in gather_doubts(flows) if item not in own]
                draw_page(
                    path,
                    f"{path}.mp4",
                    self,
                    self.header,
                    images,
                    title=title,
                    flows=panels,
                    links=links,
                    warnings=[*self.warnings, *of_flows],
                )
            else:
                write_overlay(path, images, self, self.header, title=title, flows=panels)

    def _open_panels(self, flows: OpticalFlow, stack: ExitStack) -> FlowPanels:
        """Prepare optical flows for being drawn into an exported video or web page.

        The flows must come from the same video as the poses and cover the same frames, or an
        InputError is raised. If `flows` computes its fields lazily, they are first saved to a
        temporary file so that none is computed twice. That file is deleted when `stack` is closed.
        """
        problem = f"expected an OpticalFlow, found {type(flows).__name__}"
        check(isinstance(flows, OpticalFlow), "flows", problem, "pass the result of video_flow")
        source, pairs, index = flows.source.keeping(), flows.pairs, self.header.index
        problem = "the slice is empty, or in reverse order"
        check(pairs and pairs.step > 0, "flows", problem, "use a forward slice, such as flows[::3]")
        header = source.header.select(range(len(source.header.index))[pairs.start : pairs.stop + 1])
        frames = header.frame_range
        covers = frames[0] <= index[0] and index[-1] < frames[-1] + frames.step
        is_same = source.video.digest == self.video.digest
        problem = "the flows were computed with another value of rotate than the poses"
        check(source.video.rotate == self.video.rotate, "flows", problem, "use the same value")
        problem = "the flows do not cover the frames of these poses"
        check(covers and is_same, "flows", problem, "call video_flow on the same video and frames")
        if not callable(results := source.results):
            stored: Flows = LazyStream(lambda t: results[t].flow, pairs)
        else:
            file = Path(stack.enter_context(TemporaryDirectory()), "flow.h5")
            computed = (item for (item,) in source.read(pairs))
            write_flows(file, computed, Provenance("", {}, 0, "", {}))
            stored = stack.enter_context(open_flows(file))
        return FlowPanels(header, {"flow": stored}, pairs.step)
