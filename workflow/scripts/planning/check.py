"""The check of Human3.6M: its files, and how it comes before the jobs with a flow network."""

import sys
from typing import Any

from planning.code_digest import code_digest
from planning.dataset import Dataset
from planning.given_files import exit_on_input_error
from planning.human36m import compare_with_test_set
from planning.sequence import ASSEMBLY_KEYS

_KINDS = ("pose", "keypoints", "truth")


class DataCheck:
    """What the rule `check_data` reads and writes for a data set.

    Attributes:
        outputs: check.csv and check.md.
        log: The log of its job.
    """

    def __init__(self, dataset: Dataset) -> None:
        self._dataset, self._config = dataset, dataset.config
        self.outputs = [f"{dataset.folder}/check.csv", f"{dataset.folder}/check.md"]
        self.log = f"{self._config['results']}/logs/{self._config['dataset']}/check_data.log"

    def for_tables(self) -> list[str]:
        """List the check as an input of a table, unless it would have to wait for MediaPipe."""
        if not self._config["human36m"]:
            return []
        self._require_files()
        return [] if self._dataset.variants[""].estimates.run_tracker else self.outputs[:1]

    def files(self) -> dict[str, Any]:
        """List all videos. The other files of sequence n are `pose<n>_file` and so on."""
        if not self._config["human36m"]:
            sys.exit(
                "check: this target is for Human3.6M (add --configfile config/h36m.yaml; "
                "to score other estimates, ask for results/table.csv with --config cycles=0)"
            )
        self._require_files()
        files = {"videos": [sequence.video() for sequence in self._sequences]}
        for n, sequence in enumerate(self._sequences):
            for key, path in sequence.source_files(*_KINDS).items():
                files[key.replace("_", f"{n}_", 1)] = path
        return files

    def sequences(self) -> list[list[Any]]:
        """List the name, the settings and the calibrated size of each sequence."""
        return [
            [sequence.name, sequence.select(*ASSEMBLY_KEYS), sequence.entry["calibrated_size"]]
            for sequence in self._sequences
        ]

    def sources(self) -> dict[str, dict[str, Any]]:
        """List the formats of the files, as `pose<n>` and so on."""
        return {
            f"{kind}{n}": source
            for n, sequence in enumerate(self._sequences)
            for kind, source in sequence.sources(*_KINDS).items()
        }

    def difference(self) -> str | None:
        """Say how the sequences differ from METRO's test set. None if the poses are not METRO's."""
        if (self._config["estimates"]["pose"] or {}).get("format") != "metro":
            return None
        frames = self._dataset.variants[""].frames
        return compare_with_test_set(self._config["human36m"], frames, len(self._sequences))

    def code(self) -> str:
        """Hash the code of the check, with the readers of its files."""
        formats = (item for sequence in self._sequences for item in sequence.formats(*_KINDS))
        return code_digest("check_data.py", *sorted({item.module for item in formats}))

    @property
    def logs(self) -> list[str]:
        """The logs of the jobs without which nothing could be scored, after days of training."""
        if not self._config["human36m"]:
            return []
        of_labels = [f"{self._dataset.labels}/logs/make_labels.log"]
        return [*(of_labels if self._config["human36m"]["raw"] else []), self.log]

    @property
    def _sequences(self) -> list[Any]:
        return [self._dataset.sequence(name) for name in self._dataset.sequences]

    def _require_files(self) -> None:
        """End the run if files of Human3.6M are missing, and name all of them."""
        if not self._config["allow_missing"]:
            with exit_on_input_error():
                self._dataset.check_human36m()
