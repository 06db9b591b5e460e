"""Measure what further views gain, in rendered takes whose truth is independent of the views.

    make results-views

Each pair of a take's three cameras is fused, with the person's height and nothing else. The errors
of the pose are those in the frames that the views share. The results go to results/views/takes.csv.
"""

import argparse
import json
import tempfile
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import numpy as np
import pandas as pd
from scipy.spatial.transform import Rotation

import flowpose
from flowpose.geometry.calibration import Calibration
from flowpose.metrics.pose import POSE_METRICS, PoseCase
from flowpose.settings import PoseSettings
from flowpose.stages.refine_pose import refine_pose
from flowpose.types.pose import Pose
from flowpose.views.calibration_formats import write_calibration
from flowpose.views.fuse_views import View, fuse_views
from flowpose.views.fused_pose import FusedPose

PAIRS = ("ab", "bc", "ca")
METRICS = ("mpjpe_mm", "pa_mpjpe_mm", "path_mm", "accel_m_s2", "flexion_deg")


class Take:
    """The videos of a take after their own stages, and their truth."""

    def __init__(self, folder: Path) -> None:
        truth = json.loads((folder / "truth.json").read_text())
        self.folder, self.height, self.cameras = folder, truth["height"], truth["cameras"]
        self.views = {}
        for name in self.cameras:
            clip = flowpose.estimate_pose(folder / f"{name}.mp4", height=self.height)
            refined = refine_pose(clip, clip.settings.pose, height=self.height)
            self.views[name] = View(name, clip.video, clip.settings, clip, refined, clip.tracks)

    def get_calibration(self, name: str) -> Calibration:
        """Return a true camera."""
        camera, extrinsics = self.cameras[name], np.eye(4)
        extrinsics[:3, :3] = camera["rotation"]
        extrinsics[:3, 3] = -extrinsics[:3, :3] @ camera["position"]
        focal, (x, y) = camera["focal_px"], (np.array(camera["size"]) - 1) / 2
        matrix = np.array([[focal, 0, x], [0, focal, y], [0, 0, 1]])
        return Calibration(tuple(camera["size"]), matrix, extrinsics=extrinsics)

    def get_offset(self, first: str, other: str) -> float:
        """Return the true time in one video at which another begins, s."""
        return self.cameras[other]["start_s"] - self.cameras[first]["start_s"]

    def fuse(
        self, names: str, settings: PoseSettings, calibration: Path | None = None
    ) -> FusedPose:
        """Fuse views. If that fails, try again with the true offsets, rounded to 0.1 s."""
        views, options = [self.views[name] for name in names], {"calibration": calibration}
        try:
            return fuse_views(views, settings, height=self.height, **options)
        except flowpose.InputError:
            offsets = [round(self.get_offset(names[0], name), 1) for name in names[1:]]
        return fuse_views(views, settings, height=self.height, offsets=offsets, **options)

    def score(self, pose: Pose, name: str, names: str) -> dict[str, float]:
        """Compute the errors of a pose in those frames of a view that some views share."""
        header = self.views[name].first.header
        shared = np.ones(len(header.time), bool)
        for other in names:
            start, end = self.views[other].first.header.time[[0, -1]] + self.get_offset(name, other)
            shared &= (header.time >= start) & (header.time <= end)
        true = np.load(self.folder / f"{name}.npz")["joints_world_mm"][header.index[shared]] / 1000
        unused = true[..., :2]
        case = PoseCase(
            pose.joints_camera[shared], true, unused, unused, unused, header.time[shared]
        )
        return {m.name: np.nanmean(m.compute(case)) for m in POSE_METRICS if m.name in METRICS}

    def score_cameras(self, fused: FusedPose, names: str) -> dict[str, float | bool]:
        """Compute the errors of the second camera of a pair."""
        first, other = (self.get_calibration(name) for name in names)
        view, true = fused.views[1], other.extrinsics[:3, :3] @ first.extrinsics[:3, :3].T
        rotation = Rotation.from_matrix(view.calibration.extrinsics[:3, :3] @ true.T)
        late_s = view.offset - self.get_offset(*names)
        return {
            "rotation_deg": np.degrees(rotation.magnitude()),
            "offset_frames": abs(late_s) * max(self.cameras[name]["fps"] for name in names),
            "focal_percent": 100 * abs(view.calibration.matrix[0, 0] / other.matrix[0, 0] - 1),
            "asked": view.offset_source == "given",
        }


def compare_methods(take: Take, pair: str, calibration: Path) -> Iterator[tuple[str, dict]]:
    """Yield each method with its errors in a pair of views."""

    def average(poses: dict[str, Pose]) -> dict[str, float]:
        return dict(pd.DataFrame(take.score(poses[name], name, pair) for name in pair).mean())

    views, settings = {name: take.views[name] for name in pair}, PoseSettings()
    smoothing = PoseSettings(smooth="gaussian")
    smoothed = {
        n: refine_pose(v.first, smoothing, height=take.height).pose for n, v in views.items()
    }
    yield "one view, only smoothed", average(smoothed)
    yield "one view", average({name: view.refined.pose for name, view in views.items()})
    fused = take.fuse(pair, settings)
    yield (
        "two views",
        take.score(fused.refined.pose, pair[0], pair) | take.score_cameras(fused, pair),
    )
    third = "".join(name for name in take.views if name not in pair)
    variants = {
        "two views, without the flow": (pair, PoseSettings(follow_flow=False)),
        "two views, true calibration": (pair, settings, calibration),
        "three views": (pair + third, settings),
    }
    for method, arguments in variants.items():
        yield method, take.score(take.fuse(*arguments).refined.pose, pair[0], pair)


def measure_take(folder: Path) -> list[dict]:
    """Return a row for each pair of a take's views, and each method."""
    take = Take(folder)
    with tempfile.TemporaryDirectory() as temporary:
        calibration = Path(temporary, "calibration.toml")
        write_calibration(calibration, {name: take.get_calibration(name) for name in take.views})
        rows = []
        for pair in PAIRS:
            try:
                methods = list(compare_methods(take, pair, calibration))
            except flowpose.InputError as error:
                print(f"{folder.name}, {pair} is left out: {error}")
                continue
            names = {"take": folder.name, "pair": pair}
            rows += [names | {"method": method, **errors} for method, errors in methods]
        return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("takes", nargs="?", type=Path, default=Path("data/takes"))
    parser.add_argument("--output", type=Path, default=Path("results/views/takes.csv"))
    arguments = parser.parse_args()
    folders = sorted(path.parent for path in arguments.takes.glob("*/truth.json"))
    with ProcessPoolExecutor() as pool:
        table = pd.DataFrame(row for rows in pool.map(measure_take, folders) for row in rows)
    arguments.output.parent.mkdir(parents=True, exist_ok=True)
    table.to_csv(arguments.output, index=False, float_format="%.6g")
    means = table.groupby("method", sort=False)[list(METRICS)].mean()
    print(means.round(2).to_string())


if __name__ == "__main__":
    main()
