"""The class `Result`: what one method of a study has made of one sequence."""

from collections.abc import Mapping
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path, PurePosixPath
from typing import Any

import numpy as np
import pandas as pd

from flowpose._utils.extras import require
from flowpose._utils.streams import LazyStream
from flowpose.api.clip import Clip, StudyLabels
from flowpose.api.evaluation import tabulate_scores
from flowpose.api.flows import FlowSource, OpticalFlow
from flowpose.api.networks import count_threads
from flowpose.api.video_pixels import uncrop, uncrop_clip
from flowpose.arrays import Losses
from flowpose.doubts import Doubt
from flowpose.errors import check
from flowpose.evaluation.metrics.metric import Scores
from flowpose.flow.networks.fast_weights import mark_doubts
from flowpose.flow.networks.opening import Module
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.frames_file import open_frames
from flowpose.io.storage.hdf5 import read_doubts
from flowpose.io.storage.loss_file import read_loss
from flowpose.io.storage.pose_file import read_initial_estimate, read_pose
from flowpose.io.storage.true_flow_file import open_true_flow
from flowpose.io.storage.truth_file import read_truth
from flowpose.io.storage.versions import upgrade_sequence_values
from flowpose.loading.lineage import SequenceFiles, read_stored_scores
from flowpose.loading.stored import StoredVideo, open_flow_results, stream_file
from flowpose.settings import FlowSettings, VideoSettings
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Pose
from flowpose.types.spans import find_usable_spans


class Result:
    """What one method of a study has made of one sequence, as `study[sequence][method]` gives it.

    All pixels are those of the original video. Each attribute is read when it is first used. That
    raises an InputError if its file is missing or damaged, if a run has since changed the file's
    settings or inputs, or if the file is of another run than the attributes that were read before.
    A row with several seeds gives the result of its first seed, and has all of them in `seeds`.

    Attributes:
        name: The name of the method's row in the table.

    Examples:
        >>> flowpose.load("results/study")["walk"]["the guided method"].flows[3]  # doctest: +SKIP
    """

    def __init__(
        self,
        name: str,
        files: SequenceFiles,
        scores: str,
        seeds: Mapping[int, str],
        trust_code: bool,
    ) -> None:
        self.name, self._files, self._scores = name, files, scores
        self._seeds, self._trust_code = seeds, trust_code

    def __repr__(self) -> str:
        attributes = "clip, pose, flows, losses, scores, errors, doubts, network and seeds"
        return f"Result of {self.name!r} in {self._files.folder.name}\n  See {attributes}."

    @cached_property
    def clip(self) -> Clip:
        """The T frames with the method's initial estimate, for `evaluate` and the other functions.

        `Clip` says how such a clip differs from others.
        """
        files, estimate = self._files, self._row["estimate"]
        initial = self._read_estimate(estimate)
        values = files.read_settings(estimate, "sequences/*/estimators/*")
        values["height"] = self._values.get("height")
        keys = values.keys() & VideoSettings.model_fields.keys()
        settings = VideoSettings.parse({key: values[key] for key in keys})
        name = files.read_values("frames", "paths").get("video", files.folder.name)
        digest = files.read_values("frames", "files").get("video", {}).get("sha256")
        digest = digest or initial.header.video.fingerprint
        path = files.locate_given(estimate, name)
        video = StoredVideo(path, digest, settings.fps, settings.rotate)
        initial = replace(
            initial, pose=replace(initial.pose, origin=video.identify(initial.header))
        )
        # The frames are opened only when they are used, so that the pose opens without them.
        frames = LazyStream(lambda t: self._frames[t], range(len(initial.header.index)))
        cropped = Clip(
            **vars(initial),
            video=video,
            settings=settings,
            frames=frames,
            error_mm=self._values.get("error_mm"),
            read_labels=self._read_labels,
        )
        return uncrop_clip(cropped)

    @cached_property
    def pose(self) -> Pose:
        """The method's final pose. `Person(result.clip, result.pose)` has angles and exports."""
        if self._row["pose"] == self._row["estimate"]:
            return self.clip.pose
        return uncrop(self._files.read(read_pose, self._row["pose"]), self.clip)

    @cached_property
    def flows(self) -> OpticalFlow | None:
        """The method's T-1 final flows, or None for a method without a flow, such as a filter.

        Each flow has the shape (H, W, 2) of the video, and is NaN outside the study's crop.
        """
        if "flow" not in self._row:
            return None
        first = self._row["initial_flow"]
        has_initial = first and (self._files.folder / first).exists()
        return self._read_flows(self._row["flow"], self._read_flows(first) if has_initial else None)

    @property
    def losses(self) -> list[Losses]:
        """For each finetuning, the loss before each step, as in `Cycles`. There may be none."""
        return [self._files.read(read_loss, name) for name in self._row.get("losses", [])]

    @property
    def scores(self) -> pd.Series:
        """The mean of each metric in this sequence, such as `scores["mpjpe_mm"]`.

        This is a row of the table that `evaluate` returns.
        """
        return tabulate_scores({self.name: self._read_scores()}).iloc[0]

    @property
    def errors(self) -> dict[str, np.ndarray]:
        """The values behind `scores`, by metric. They are NaN where nothing was scored.

        Most have a row for each frame or pair of frames, and a column for each joint. For example,
        `errors["mpjpe_mm"]` has the shape (T, 14).
        """
        metrics = self._read_scores().metrics
        return {name: item.values for name, item in metrics.items() if item.valid.any()}

    @property
    def doubts(self) -> tuple[Doubt, ...]:
        """The known reasons why the scores may be wrong, with those of the pose and the flow."""
        return self._read_scores().doubts

    @cached_property
    def network(self) -> Module | None:
        """The flow network after the last finetuning, on the CPU, or None without training.

        This needs PyTorch. A network from the study's own Python file also needs `trust_code` of
        `load`, because that file must run. `steps.save_raft` saves a RAFT for other programs.
        """
        if not (trainings := self._row.get("losses")):
            return None
        require("torch", "torch", "network")
        return self._files.read(partial(self._open_network, trainings[-1]), trainings[-1])

    @property
    def seeds(self) -> dict[int, "Result"]:
        """The result of each finished seed, by the seed. Empty without a finetuning."""
        files, seeds = self._files, self._seeds
        if not seeds and "flow" in self._row:
            keys = files.read_settings(self._row["flow"], "finetunings/*")
            seeds = {keys.get("seed", 0): self._scores} if keys else {}
        return {
            seed: Result(self.name, files, scores, seeds, self._trust_code)
            for seed, scores in seeds.items()
            if (files.folder / scores).exists()
        }

    @cached_property
    def _row(self) -> dict[str, Any]:
        """The names of the files behind the scores."""
        return self._files.locate_row(self._scores)

    @cached_property
    def _frames(self) -> LazyStream[np.ndarray]:
        """The cropped and scaled frames."""
        return self._files.read(partial(stream_file, open_items=open_frames), "frames.h5")

    @cached_property
    def _values(self) -> dict[str, Any]:
        """The sequence's settings on which the initial estimate does not depend."""
        estimator = PurePosixPath(self._row["estimate"]).parent.name
        return upgrade_sequence_values(self._files.read_values, estimator)

    def _read_scores(self) -> Scores:
        return self._files.read(read_stored_scores, self._scores)

    def _read_estimate(self, pose: str) -> InitialEstimate:
        """Read an initial estimate from the file of its pose, and the keypoints beside that."""
        keypoints = str(PurePosixPath(pose).with_name("keypoints.h5"))
        return self._files.read(read_initial_estimate, pose, keypoints)

    def _read_flows(self, name: str, initial: OpticalFlow | None = None) -> OpticalFlow:
        """Open a flow file of this sequence in pixels of the video."""

        def open_source(path: Path) -> FlowSource:
            clip = self.clip.cropped
            assert clip
            settings = self._files.read_settings(name, "flows/*")
            is_guided = self._row["estimate"] in self._files.list_sources(name)
            with open_flows(path) as flows:
                doubts, fits_frames = flows.doubts, flows.fits_frames
            return FlowSource(
                clip.video,
                clip.header,
                stream_file(path, open_flow_results),
                has_pose=find_usable_spans(clip.pose, clip.header, 2) & is_guided,
                is_uncropped=True,
                is_dis=name == self._row["initial_flow"] and settings.get("model") == "dis",
                settings=settings,
                initial=initial,
                doubts=doubts,
                fits_frames=fits_frames,
            )

        return OpticalFlow(self._files.read(open_source, name))

    def _open_network(self, name: str, losses: Path) -> Module:
        """Build the network with the weights that are beside a training's file of losses."""
        from flowpose.flow.networks.network import open_network

        weights, model = losses.with_suffix(".pt"), self._files.read_settings(name, "flows/*")
        check(weights.is_file(), weights, "no such file", "run the study again")
        flow = FlowSettings.parse(
            {"model": model["model"], "weights": str(weights), "precision": "float32"}
        )
        if flow.file:
            problem = f"building this network would run the study's {flow.file}"
            remedy = "if you trust that code, pass trust_code=True to load"
            check(self._trust_code, self.name, problem, remedy)
            file, function = self._files.locate_given(name, flow.file), flow.model.split(":")[-1]
            flow = flow.model_copy(update={"model": f"{file}:{function}"})
        seed = self._files.read_settings(name, "finetunings/*").get("seed", 0)
        with open_network(flow, weights, "cpu", count_threads(), seed=seed) as network:
            mark_doubts(network.model, read_doubts(losses))
            return network.model

    def _read_labels(self) -> StudyLabels:
        """Read the sequence's ground truth, and the estimate that gives the person's mask."""
        files, mask = self._files, self._values["mask_estimator"]
        # The file of a true flow stays when the config no longer names that flow.
        has_flow = self._values["has_true_flow"] and (files.folder / "true_flow.h5").exists()
        open_dense = partial(stream_file, open_items=open_true_flow)
        return StudyLabels(
            files.read(read_truth, "truth.h5"),
            files.read(open_dense, "true_flow.h5") if has_flow else None,
            self._read_estimate(f"estimators/{mask}/pose_0.h5") if mask else None,
            files.read(read_doubts, "truth.h5"),
            files.read(read_doubts, "true_flow.h5") if has_flow else (),
        )
