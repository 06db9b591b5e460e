"""A data set in which sequences may have several views.

Each view is an ordinary sequence. A sequence with views has only one result of its own, the fused
pose. Its frames, flows and ground truth are those of its first view.
"""

import sys
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import Any

from flowpose.pipeline import Plan
from flowpose.settings import DOWNLOADS
from planning import dataset
from planning.given_files import exit_on_input_error
from planning.job import Job
from planning.sequence import ASSEMBLY_KEYS, Sequence
from planning.sequence_jobs import SEQUENCE_JOBS
from planning.views.configuration import Config
from planning.views.sequences import Entries, expand_views, join_cameras

# The result of the stage `fuse_views`, which reads the last pose of each view.
FUSED_POSE = "fused_pose"


class Dataset(dataset.Dataset):
    """A config with its sequences, of which `sequences` has only those of single videos.

    Attributes:
        fused: The keys of each sequence with several views; see `expand_views`.
        only_views: The sequences that are only views, and have no row in the tables.
    """

    config_class = Config

    @property
    def reported(self) -> list[str]:
        """The sequences that have a row in the tables."""
        return [name for name in self._order if self.entry(name) and name not in self.only_views]

    def entry(self, name: str) -> dict[str, Any]:
        """Get the keys that a sequence sets. There are none if the config lacks it."""
        return self.fused.get(name) or super().entry(name)

    def downloads(self) -> list[str]:
        """List the downloaded files that the config uses, with its calibrations."""
        paths = dict.fromkeys(filter(None, (entry["calibration"] for entry in self.fused.values())))
        return super().downloads() + [
            path for path in paths if Path(path).is_relative_to(DOWNLOADS)
        ]

    def find_affected(self, reasons: Mapping[str, str]) -> dict[str, str]:
        """Let a sequence with several views fail for the same reason as one of them."""
        pairs = ((name, view) for name, entry in self.fused.items() for view in entry["views"])
        return {**reasons, **{name: reasons[view] for name, view in pairs if view in reasons}}

    def _list_sequences(self) -> Entries:
        sequences, config = super()._list_sequences(), self.variants[""]
        self.only_views: set[str] = set()
        # A missing video of each recording of Human3.6M that lacks a camera.
        self._missing_views: dict[str, str] = {}
        if config.human36m and config.human36m.as_views:
            self.only_views = set(sequences)
            recordings, self._missing_views = join_cameras(sequences, config.human36m.cameras)
            sequences |= recordings
        sequences, added = expand_views(config, sequences)
        self.only_views |= added
        self._order = list(sequences)
        self.fused = {name: entry for name, entry in sequences.items() if entry.get("views")}
        return {name: entry for name, entry in sequences.items() if name not in self.fused}

    def _make_sequence(self, name: str, variant: str) -> Sequence:
        sequence = super()._make_sequence(name, variant)
        if name not in self.fused:
            return sequence
        views = [self.sequence(f"{variant}/{view}") for view in sequence.entry["views"]]
        return FusedSequence(**vars(sequence), views=views)

    def _find_missing_videos(self) -> list[str]:
        return super()._find_missing_videos() or list(self._missing_views.values())

    def _find_missing(self) -> dict[str, str]:
        self.missing |= {
            name: f"{path}: no such file" for name, path in self._missing_views.items()
        }
        reasons = super()._find_missing()
        for name, entry in self.fused.items():
            path = entry["calibration"]
            if path and self._is_missing(path, f"{self.folder}/{name}"):
                reasons[name] = f"{path}: no such file or folder"
        return reasons

    def _leave_out(self, reasons: Mapping[str, str]) -> None:
        for name, reason in self.find_affected(reasons).items():
            entry = self.fused.pop(name, None) or self.sequences.pop(name, None)
            if entry and name not in self.only_views:
                self.missing[name] = reason
        for name in self.only_views.difference(*(entry["views"] for entry in self.fused.values())):
            self.sequences.pop(name, None)


@dataclass(eq=False)
class FusedSequence(Sequence):
    """A sequence with several views, which are in the same variant."""

    views: list[Sequence]

    @property
    def recordings(self) -> list[Sequence]:
        """Its views."""
        return self.views

    @cached_property
    def plan(self) -> Plan:
        """The plan of its first view, in which the fused pose is the pose of the last cycle."""
        plan = self.recordings[0].plan
        return replace(plan, poses=[*plan.poses[:-1], FUSED_POSE])

    def file(self, result: str) -> Any:
        """Locate the fused pose, or a result of the first view."""
        return super().file(result) if result == FUSED_POSE else self.views[0].file(result)

    def video(self) -> str:
        """Locate the video of its first view."""
        return self.recordings[0].video()

    def calibration(self) -> Any:
        """Locate its calibration, if one is given. A bad one ends the run before its first job."""
        path = self.entry["calibration"]
        if not path:
            return []
        if Path(path).resolve() == Path(self.folder, "calibration.toml").resolve():
            sys.exit(f"calibration: {path}: this run would replace it (give a copy of it)")
        # With --sdm conda, Snakemake's own environment may lack NumPy and OpenCV.
        with exit_on_input_error(), suppress(ModuleNotFoundError):
            from flowpose.views.calibration_formats import read_calibration

            # If a rule has yet to make or fetch the file, only the job checks it.
            if Path(path).exists():
                read_calibration(path, self.entry["names"])
        return path


@SEQUENCE_JOBS.makes(r"(?:fused_pose\.h5|views\.csv|calibration\.toml)")
def fuse_views(sequence: Sequence) -> Job | None:
    """It reads the people.h5 of view n as `people<n>`, unless its estimates are given."""
    if not isinstance(sequence, FusedSequence):
        return None
    views, entry = sequence.recordings, sequence.entry
    inputs = {
        "videos": [view.video() for view in views],
        "estimates": [view.file("pose_0") for view in views],
        "keypoints": [view.file("keypoints") for view in views],
        "poses": [view.poses[-1] for view in views],
        "calibration": sequence.calibration(),
        "network": sequence.file("depth_network"),
    }
    for n, view in enumerate(views):
        if not (view.settings.estimates.pose or view.settings.estimates.keypoints):
            inputs[f"people{n}"] = view.file("people")
    outputs = [f"{sequence.cache}/{FUSED_POSE}.h5"]
    outputs += [f"{sequence.folder}/views.csv", f"{sequence.folder}/calibration.toml"]
    settings = sequence.select("pose", "height") | {"offset": entry["offset"]}
    of_views = [view.select(*ASSEMBLY_KEYS, "height") for view in views]
    return Job(
        "fuse_views", outputs, inputs, settings, {"names": entry["names"], "views": of_views}
    )
