"""The steps of the command `flowpose` that write the optical flow, and the web page with it."""

import math
import re
import shutil
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from functools import partial
from itertools import dropwhile, islice
from pathlib import Path

from flowpose._utils.rounding import FLOW_STEP_PX
from flowpose._utils.streams import LazyStream
from flowpose.api.flows import OpticalFlow
from flowpose.api.networks import check_weights, load_estimator
from flowpose.api.pose_result import VideoPoses
from flowpose.api.settings import Keys
from flowpose.api.video_flow import make_lazy_flow, select_flow_frames
from flowpose.arrays import Flow
from flowpose.command.extraction import NO_PROVENANCE, Extraction
from flowpose.command.stamps import list_results
from flowpose.doubts import add_doubts
from flowpose.errors import ModelError, reraise_as
from flowpose.exports.flow_formats import export_flow, read_clipped_percent
from flowpose.frames.video.proxy import choose_proxy_size
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.result_folder import status
from flowpose.viz.encoding import compute_slowdown
from flowpose.viz.page import replace_links

# The web page needs only a small preview of the flow. These are the longer side of its frames, and
# the area of its crops of people. The side divides those of 720p, 1080p and 4K, so scaling is fast.
_PREVIEW_SIDE_PX, _PREVIEW_CROP_AREA_PX = 320, 20_000
# The preview is computed for about this many pairs of frames per second. `FlowPanels` fills in the
# frames between them.
_PREVIEW_RATE_HZ = 6
# The typical disk space of each export, in bytes per pixel of a frame. Some exports have the size
# of the video, and others the size at which the flow is computed.
_BYTES_AT_FULL_SIZE = {"flo": 8, "kitti": 2}
_BYTES_AT_FLOW_SIZE = {"flow.h5": 1.3, "denseflow": 0.1}
# The typical disk space of the pose files and the web page, per frame.
_FRAME_BYTES = 20_000
# The flow is saved in chunks of this many pairs of frames, so an interruption loses little work.
_CHUNK_PAIRS = 16


class FlowWriter:
    """Computes the flows of one video, and writes the results that need them.

    There are two flows. flow.h5 has the full quality, and is for the exports. preview.h5 has a low
    resolution and only some pairs of frames, and is for the web page unless there is a flow.h5.

    Attributes:
        frames: The frames of each of the two flows, and the size that they are scaled to.

    Raises:
        InputError: The flow network cannot be loaded, or the settings select too few frames.
    """

    def __init__(self, extraction: Extraction) -> None:
        self._extraction, self._keys = extraction, extraction.task.keys
        self._settings, self._asked = extraction.plan.flow, list_results(self._keys)
        self._doubts = check_weights(self._settings, None, self._keys.trust_inputs)
        with (
            reraise_as(ModelError),
            load_estimator(self._settings, None, self._keys.device, is_lazy=True) as network,
        ):
            self._hardware: Keys = {"precision": network.precision, "device": network.device}
        # An exact inference keeps float32.
        self._step_px = 0 if self._settings.inference == "exact" else FLOW_STEP_PX
        of_poses = extraction.plan.poses.video.frames.model_dump(exclude={"max_side", "jpeg"})
        select = partial(select_flow_frames, extraction.video)
        self.frames = {
            "preview.h5": select(of_poses, _PREVIEW_SIDE_PX),
            "flow.h5": select(self._keys.frames, self._keys.max_side),
        }

    def estimate_bytes(self) -> float:
        """Estimate how much disk space the requested results will take, in bytes."""
        preview, flow = self.frames["preview.h5"], self.frames["flow.h5"]
        for_page = _BYTES_AT_FLOW_SIZE["flow.h5"] * math.prod(preview.crop.size)
        for_page *= ("preview.h5" in self._asked) / _choose_preview_step(preview)
        for_flow = sum(
            _BYTES_AT_FULL_SIZE.get(name, 0) * math.prod(flow.video.size)
            + _BYTES_AT_FLOW_SIZE.get(name, 0) * math.prod(flow.crop.size)
            for name in self._asked
        )
        return len(preview.index) * (_FRAME_BYTES + for_page) + len(flow.index) * for_flow

    def write(self, people: VideoPoses) -> None:
        """Write the web page and the requested exports of the flow, which `people` guide."""
        update = self._extraction.update
        stored = "flow.h5" if "flow.h5" in self._asked else "preview.h5"
        if stored in self._asked:
            with self._open_flow(stored, people) as flows:
                if self._keys.page:
                    update("page.html", partial(people.save, flows=flows, links=self._list_links()))
                for name in "flo", "kitti":
                    if name in self._asked:
                        update(name, partial(flows.save, format=name), source="flow.h5")
        if "denseflow" in self._asked:
            source = "flow.h5" if self._extraction.results.is_current("flow.h5") else ""
            folder = update("denseflow", partial(self._write_jpegs, people, source), source)
            message = "denseflow: %.2f %% of the pixels are clipped to %g px."
            status.info(message, read_clipped_percent(folder), self._keys.bound)
        if not self._keys.page and self._extraction.results.is_current("page.html"):
            self._relink_page()

    def _relink_page(self) -> None:
        """Update the links of an earlier run's web page, as the exports may have changed."""
        results = self._extraction.results
        page, entry = results.path / "page.html", results.entries["page.html"]
        text = page.read_text("utf-8")

        def write(path: Path) -> None:
            write_text(path, relinked)
            shutil.copy(f"{page}.mp4", path.parent)

        if (relinked := replace_links(text, self._list_links())) != text:
            results.write("page.html", entry.stamp, write)

    def _write_jpegs(self, people: VideoPoses, source: str, path: Path) -> None:
        """Export denseflow from the stored flow `source`, or else without a flow.h5."""
        if source:
            with self._open_flow(source, people) as stored:
                return stored.save(path, "denseflow", bound=self._keys.bound)
        flows = self._make_flow("flow.h5", people)
        computed = self._compute_in_chunks("denseflow", flows)
        export_flow(path, computed, flows.header, "denseflow", self._keys.bound, flows.doubts)

    @contextmanager
    def _open_flow(self, name: str, people: VideoPoses) -> Iterator[OpticalFlow]:
        """Open flow.h5 or preview.h5 for a `with` block, after computing it if necessary."""
        lazy = self._make_flow(name, people)
        source, pairs = lazy.source, lazy.pairs

        def write(path: Path) -> None:
            options = {"step_px": self._step_px, **self._hardware}
            # A preview skips pairs of frames, so the header of all frames would not fit it.
            header = source.header if name == "flow.h5" else None
            flows = self._compute_in_chunks(name, lazy)
            provenance = replace(self._extraction.make_provenance(name), doubts=lazy.doubts)
            write_flows(path, flows, provenance, header=header, **options)

        with open_flows(self._extraction.update(name, write)) as stored:
            results = LazyStream(lambda t: stored.results[t // pairs.step], range(pairs.stop))
            yield OpticalFlow(replace(source, results=results), pairs)

    def _make_flow(self, name: str, people: VideoPoses) -> OpticalFlow:
        """Set up the flow for flow.h5 or preview.h5 as a sequence that computes what is read."""
        settings, step, size = self._settings, 1, None
        header = self.frames[name].with_cuts(people.header.video.cuts)
        if name == "preview.h5":
            area_px = settings.crop_area_px or _PREVIEW_CROP_AREA_PX
            step, size = _choose_preview_step(header), choose_proxy_size(header.video.size)
            settings = settings.model_copy(update={"crop_area_px": area_px, "fusion": "preview"})
        device, jobs = self._keys.device, self._keys.jobs
        flows = make_lazy_flow(
            people.video, header, people, settings, device, jobs, image_size=size
        )
        return OpticalFlow(add_doubts(flows.source, *self._doubts))[::step]

    def _compute_in_chunks(self, name: str, lazy: OpticalFlow) -> Iterator[Flow]:
        """Compute the chunks of a flow that have no checkpoint yet, and then yield all its fields.

        Args:
            name: The result for which the flow is computed. Each result has its own checkpoints.
            lazy: The flow, which is computed when it is read.

        Yields:
            The forward flow of each pair of frames, in pixels of the scaled frames.
        """
        folder = self._extraction.results.open_checkpoints(name, **self._hardware)
        files = {start: folder / f"{start}.h5" for start in range(0, len(lazy), _CHUNK_PAIRS)}
        if missing := list(dropwhile(lambda start: files[start].exists(), files)):
            # All chunks come from one loop, so that no core is idle at the end of a chunk.
            with closing(lazy.source.read(lazy.pairs[missing[0] :])) as results:
                for start in missing:
                    flows = (forward for (forward,) in islice(results, _CHUNK_PAIRS))
                    draft = folder / "draft"
                    write_flows(draft, flows, NO_PROVENANCE, step_px=self._step_px)
                    # The flow has already checked its own frames.
                    self._extraction.check_unchanged(frames=())
                    draft.replace(files[start])
                # This completes the progress bar.
                next(results, None)
        for file in files.values():
            with open_flows(file) as chunk:
                yield from (chunk[t] for t in range(len(chunk)))

    def _list_links(self) -> list[str]:
        """List the files to which the web page links, as paths relative to the output folder.

        The exports that an earlier run has left are included. An export with a file for each frame
        is represented by its folder. HDF5 files are left out.
        """
        files = self._extraction.results.list_valid_files()
        paths = {re.sub(r"\b(flo|kitti|denseflow|openpose)/.*", r"\1/", file) for file in files}
        paths |= {f"{name}/" for name in ("flo", "kitti", "denseflow") if name in self._asked}
        return sorted(path for path in paths if not path.endswith((".h5", ".html", ".html.mp4")))


def _choose_preview_step(header: FramesHeader) -> int:
    """Choose n so that the flow preview on the web page is computed for every n-th frame pair.

    The web page shows the results as a video, and should get about six flow fields per second of
    playback. For example, n is 5 for a video with 30 frames per second.
    """
    return max(1, round(header.fps / compute_slowdown(header.video.fps) / _PREVIEW_RATE_HZ))
