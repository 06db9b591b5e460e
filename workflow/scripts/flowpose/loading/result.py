"""The class `Result`: what one method of a study has made of one sequence."""

from collections.abc import Mapping
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

from flowpose._utils.extras import require
from flowpose._utils.streams import LazyStream
from flowpose.api.clip import Clip, StudyLabels
from flowpose.api.evaluation import tabulate_scores
from flowpose.api.flows import FlowSource, OpticalFlow
from flowpose.api.networks import DOUBTS_ATTRIBUTE, count_threads
from flowpose.api.video_pixels import uncrop, uncrop_clip
from flowpose.arrays import Losses
from flowpose.doubts import Doubt
from flowpose.errors import check
from flowpose.evaluation.metrics.sequence import read_scores
from flowpose.flow.networks.opening import Module
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.frames_file import open_frames
from flowpose.io.storage.hdf5 import read_doubts
from flowpose.io.storage.loss_file import read_loss
from flowpose.io.storage.pose_file import read_initial_estimate, read_pose
from flowpose.io.storage.true_flow_file import open_true_flow
from flowpose.io.storage.truth_file import read_truth
from flowpose.io.storage.versions import upgrade_sequence_values
from flowpose.loading.lineage import StoredFile, read_values
from flowpose.loading.stored import StoredVideo, open_flow_results, stream_file
from flowpose.settings import FlowSettings, VideoSettings
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Pose
from flowpose.types.spans import find_usable_spans


class Result:
    """What one method of a study has made of one sequence, as `study[sequence][method]` gives it.

    All pixels are those of the original video. Each attribute is read when it is first used. That
    raises an InputError if its file is missing or damaged, or if a run has since changed the file's
    settings or inputs, and has not made the file again yet. A row with several seeds gives the
    result of its first seed, and has all of them in `seeds`.

    Attributes:
        name: The name of the method's row in the table.

    Examples:
        >>> flowpose.load("results/study")["walk"]["the guided method"].flows[3]  # doctest: +SKIP
    """

    def __init__(self, name: str, scores: Path, seeds: Mapping[int, Path]) -> None:
        self.name, self._folder, self._seeds = name, scores.parents[1], seeds
        self._scores = StoredFile(scores, self._folder)
        self._paths = self._scores.merge_settings("results/*")
        problem = "the file does not say which pose it has scored"
        check("pose" in self._paths, scores, problem, "delete it, and run the study again")

    def __repr__(self) -> str:
        attributes = "clip, pose, flows, losses, scores, errors, doubts, network and seeds"
        return f"Result of {self.name!r} in {self._folder.name}\n  See {attributes}."

    @cached_property
    def clip(self) -> Clip:
        """The T frames with the method's initial estimate, for `evaluate` and the other functions.

        `clip.header.index` has the frames' numbers in the video. A study stores only a crop around
        the person, so the rest of each frame is black.
        """
        file = self._open(self._initial_pose)
        initial = _read_estimate(file)
        study, own = self._folder.parent, f"sequences/{self._folder.name}"
        values = file.merge_settings("sequences/*/estimators/*")
        values["height"] = self._values.get("height")
        keys = values.keys() & VideoSettings.model_fields.keys()
        settings = VideoSettings.parse({key: values[key] for key in keys})
        name = read_values(study, f"{own}/frames", "paths").get("video", self._folder.name)
        digest = read_values(study, f"{own}/frames", "files").get("video", {}).get("sha256")
        digest = digest or initial.header.video.fingerprint
        video = StoredVideo(file.locate_given(name), digest, settings.fps, settings.rotate)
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
        file = self._open(self._paths["pose"])
        if file.path == self._initial_pose:
            return self.clip.pose
        return uncrop(read_pose(file.check_current()), self.clip)

    @cached_property
    def flows(self) -> OpticalFlow | None:
        """The method's T-1 final flows, or None for a method without a flow, such as a filter.

        Each flow has the shape (H, W, 2) of the video, and is NaN outside the study's crop.
        """
        if "flow" not in self._paths:
            return None
        file = self._open(self._paths["flow"])
        # The exact mode does not read the initial flow, but has the name of its preset.
        named = [self._open(f"{key}/flow_0.h5") for key in file.get_settings("flows/*")]
        first = next((f for f in [*file.trace(), *named] if f.path.name == "flow_0.h5"), None)
        initial = self._read_flows(first) if first and first.path.exists() else None
        return self._read_flows(file, initial)

    @property
    def losses(self) -> list[Losses]:
        """For each finetuning, the loss before each step, as in `Cycles`. There may be none."""
        return [read_loss(file.check_current()) for file in self._list_trainings()]

    @property
    def scores(self) -> pd.Series:
        """The mean of each metric in this sequence, such as `scores["mpjpe_mm"]`.

        This is a row of the table that `evaluate` returns.
        """
        return tabulate_scores({self.name: read_scores(self._scores.check_current())}).iloc[0]

    @property
    def errors(self) -> dict[str, np.ndarray]:
        """The values behind `scores`, by metric. They are NaN where nothing was scored.

        Most have a row for each frame or pair of frames, and a column for each joint. For example,
        `errors["mpjpe_mm"]` has the shape (T, 14).
        """
        scores = read_scores(self._scores.check_current())
        return {name: item.values for name, item in scores.metrics.items() if item.valid.any()}

    @property
    def doubts(self) -> tuple[Doubt, ...]:
        """The known reasons why the scores may be wrong, with those of the pose and the flow."""
        return read_doubts(self._scores.check_current())

    @cached_property
    def network(self) -> Module | None:
        """The flow network after the last finetuning, on the CPU, or None without training.

        This needs PyTorch. For your own network, it also runs the Python file that the study's
        config has named. `steps.save_raft` saves a RAFT for other programs.
        """
        if not (trainings := self._list_trainings()):
            return None
        require("torch", "torch", "network")
        from flowpose.flow.networks.network import open_network

        file = trainings[-1]
        weights = file.check_current().with_suffix(".pt")
        check(weights.is_file(), weights, "no such file", "run the study again")
        values = file.merge_settings("flows/*")
        name, _, function = values["model"].rpartition(":")
        if name.endswith(".py"):
            values["model"] = f"{file.locate_given(name)}:{function}"
        keys = {"model": values["model"], "weights": str(weights), "precision": "float32"}
        flow, seed = FlowSettings.parse(keys), file.merge_settings("finetunings/*").get("seed", 0)
        with open_network(flow, weights, "cpu", count_threads(), seed=seed) as network:
            setattr(network.model, DOUBTS_ATTRIBUTE, read_doubts(file.path))
            return network.model

    @property
    def seeds(self) -> dict[int, "Result"]:
        """The result of each finished seed, by the seed. Empty without a finetuning."""
        files = self._seeds
        if not files and "flow" in self._paths:
            keys = self._open(self._paths["flow"]).merge_settings("finetunings/*")
            files = {keys.get("seed", 0): self._scores.path} if keys else {}
        return {
            seed: Result(self.name, path, files) for seed, path in files.items() if path.exists()
        }

    def _open(self, path: Path | str) -> StoredFile:
        """Refer to a file of this sequence."""
        return StoredFile(self._folder / path, self._folder)

    @cached_property
    def _frames(self) -> LazyStream[np.ndarray]:
        """The cropped and scaled frames, which must be those of the initial estimate."""
        self._open(self._initial_pose).check_current()
        return stream_file(self._open("frames.h5").check_current(), open_frames)

    @cached_property
    def _initial_pose(self) -> Path:
        """The file of the estimate from which the method has started."""
        # The scores also have the estimate of the person's mask as an input.
        files = [file.path for file in self._open(self._paths["pose"]).trace()]
        return next(path for path in [*files, *self._scores.inputs] if path.name == "pose_0.h5")

    @cached_property
    def _values(self) -> dict[str, Any]:
        """The sequence's settings on which the initial estimate does not depend."""
        study, own = self._folder.parent, f"sequences/{self._folder.name}"
        estimator = self._initial_pose.parent.name
        return upgrade_sequence_values(lambda key: read_values(study, f"{own}/{key}"), estimator)

    def _read_flows(self, file: StoredFile, initial: OpticalFlow | None = None) -> OpticalFlow:
        """Open a flow file of this sequence in pixels of the video."""
        path, clip = file.check_current(), self.clip.cropped
        assert clip
        is_initial = path.name == "flow_0.h5"
        is_guided = any(name.name.startswith("pose_") for name in file.inputs)
        settings = file.merge_settings("flows/*")
        with open_flows(path) as flows:
            doubts, fits_frames = flows.doubts, flows.fits_frames
        source = FlowSource(
            clip.video,
            clip.header,
            stream_file(path, open_flow_results),
            has_pose=find_usable_spans(clip.pose, clip.header, 2) & is_guided,
            is_uncropped=True,
            is_dis=is_initial and settings.get("model") == "dis",
            settings=settings,
            initial=initial,
            doubts=doubts,
            fits_frames=fits_frames,
        )
        return OpticalFlow(source)

    def _list_trainings(self) -> list[StoredFile]:
        """List the loss file of each finetuning behind the method's flow, the first one first."""
        if "flow" not in self._paths:
            return []
        flow = self._open(self._paths["flow"])
        beside = flow.path.with_name(flow.path.name.replace("flow_", "weights_"))
        # The flows are large, so users delete them from a finished study.
        trainings = [self._open(beside)] if beside.exists() and not flow.path.exists() else []
        (trainings or [flow])[0].check_current()
        # Each training starts from the weights of the one before.
        while weights := [path for path in (trainings or [flow])[0].inputs if path.suffix == ".pt"]:
            trainings.insert(0, self._open(weights[0].with_suffix(".h5")))
        return trainings

    def _read_labels(self) -> StudyLabels:
        """Read the sequence's ground truth, and the estimate that gives the person's mask."""
        self._open(self._initial_pose).check_current()
        truth, dense = self._open("truth.h5").check_current(), self._open("true_flow.h5")
        # The file of a true flow stays when the config no longer names that flow.
        has_flow = self._values["has_true_flow"] and dense.path.exists()
        mask = self._values["mask_estimator"]
        return StudyLabels(
            read_truth(truth),
            stream_file(dense.check_current(), open_true_flow) if has_flow else None,
            _read_estimate(self._open(f"estimators/{mask}/pose_0.h5")) if mask else None,
            read_doubts(truth),
            read_doubts(dense.path) if has_flow else (),
        )


def _read_estimate(pose: StoredFile) -> InitialEstimate:
    """Read an initial estimate from its pose_0.h5, and the keypoints beside that file."""
    return read_initial_estimate(pose.check_current(), pose.path.with_name("keypoints.h5"))
