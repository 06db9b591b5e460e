"""The function that writes each format of a pose. Snakemake reads this while it plans."""

from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path

from flowpose.errors import check


@dataclass(frozen=True)
class Writer:
    """A format of a pose.

    Attributes:
        function: Takes a path and a `PoseComparison`. It is given as `module:name`, so that no
            format waits for the imports of another.
        package: An optional package that it needs. A conda environment has the same name.
        companion: Another export, without which this one is of no use.
    """

    function: str
    package: str | None = None
    companion: str | None = None

    @property
    def module(self) -> str:
        """The module of the function."""
        return self.function.partition(":")[0]

    def check_package(self, path: Path | str) -> None:
        """Raise an InputError that names this export, if its package is missing."""
        is_there = self.package is None or find_spec(self.package)
        remedy = f"run pip install {self.package}; see docs/exports.md"
        check(is_there, path, f"needs the package {self.package}", remedy)


POSE_WRITERS = {
    "pose.npz": Writer("flowpose.exports.pose_formats:write_npz"),
    "pose.csv": Writer("flowpose.exports.pose_formats:write_csv"),
    "pose.coco.json": Writer("flowpose.exports.pose_formats:write_coco"),
    "openpose": Writer("flowpose.exports.pose_formats:write_openpose"),
}
