"""Compare a whole run of two cycles with the authors' code, from files in their formats."""

import sys
from collections.abc import Generator, Iterator, Mapping
from pathlib import Path

import numpy as np
import torch
from exact_raft import estimate_flow, finetune_toward
from given_people import assemble_checked
from golden_compare import (
    CPU,
    EPE_RELATIVE,
    EXACT,
    FIRST,
    FLOW_PX,
    GREY_LEVELS,
    POSE_M_OTHER_STOP,
    PROJECTION_PX,
    RAFT_PX,
    STEP,
    Row,
    absolute,
    compare_refined,
    draw_targets,
    epe_sums,
    mpjpe_per_frame,
    refine_as_paper,
    relative,
    subsample,
)
from video_files import decode

from flowpose.estimates.sources.metro_dcpose import read_dcpose, read_metro
from flowpose.flow.networks.raft.weights import load_raft
from flowpose.frames.cropped_frames import jpeg_round_trip
from flowpose.io.joints.timeline import Timeline
from flowpose.io.pickles import read_pickled
from flowpose.types.pose import Pose

ITERATIONS = 20
# Human3.6M's camera 60457274 in VideoPose3D's order.
CAMERA = 3
# Names of the flows of each cycle: with BatchNorm in training mode, and after the finetuning.
CYCLES = (
    ("flow0/infer2_mode1", "flow0/infer3_mode0"),
    ("flow1/infer1_mode1", "flow1/infer2_mode0"),
)


def check_e2e(path: Path, weights: Path, device: torch.device = CPU) -> Iterator[Row]:
    """Compare the whole method on every sequence of a case."""
    case = np.load(path, allow_pickle=False)
    workspace = path.with_name(path.stem.replace("e2e", "ws"))
    names = {tuple(key.split("/")[:2]) for key in case if key.count("/") > 1}
    for subject, video in sorted(names):
        yield from Run(case, workspace, subject, video, weights, device).check()


class Run:
    """A run of flowpose on a sequence, which is compared with that of the authors' code."""

    def __init__(
        self,
        case: Mapping,
        workspace: Path,
        subject: str,
        video: str,
        weights: Path,
        device: torch.device,
    ) -> None:
        self._case = case
        self._prefix = f"{subject}/{video}/"
        self._weights, self._device = weights, device
        h36m = workspace / "data" / "h36m"
        estimates = workspace / "metro_estimates_h36m" / subject / f"{video}_results.npz"
        # Video decoders differ slightly, so the flow is computed on the frames of the authors' run.
        self._frames = self._golden("frames_jpg")
        n = len(self._frames)
        detections = workspace / "dcpose_estimates_h36m" / subject / f"result_{video}.json"
        video_file = h36m / subject / "Videos" / f"{video}.mp4"
        header, images = decode(video_file, range(FIRST, sys.maxsize, STEP)[:n])
        timeline = Timeline(header, {"first": FIRST, "step": STEP})
        metro, self._keypoints = assemble_checked(
            read_dcpose(detections, timeline), read_metro(estimates, timeline), header
        )
        # The authors' code never turns a pose into the camera's axes.
        self._metro = metro.in_estimator_axes()
        labels = read_pickled(h36m / "data_2d_h36m_gt.npz", "positions_2d")[subject]
        self._labels = subsample(labels[video.rpartition(".")[0]][CAMERA], n)
        truth = read_pickled(workspace / "data" / "data_3d_h36m.npz", "positions_3d")[subject]
        self._truth = truth[video]
        # The authors' code stores frames as JPEG.
        self._decoded = np.stack([jpeg_round_trip(image) for image in images])

    def check(self) -> Iterator[Row]:
        """Compare two cycles of flow, and the refinement of the pose between them."""
        joints_orig = self._golden("joints_orig")[:, 0]
        yield self._row("frames (grey levels)", self._decoded, self._frames, GREY_LEVELS)
        yield self._row("joints_orig", self._metro.joints_2d, joints_orig, PROJECTION_PX)
        model = load_raft(self._weights, "raft_large").to(self._device)
        flow = self._flows(model)
        yield from self._compare_flow("flow0/infer1_mode0", flow, RAFT_PX)
        yield self._compare_epe(0, flow)
        flow = yield from self._cycle(0, model, self._metro)
        refined = self._refine(flow)
        names = ("pose1/loss", "pose1/X_optim", "pose1/camera_optim")
        golden = (self._golden(name) for name in names)
        yield from compare_refined(refined, *golden, f"{self._prefix}pose1/")
        yield from self._cycle(1, model, refined)
        yield from self._compare_poses(refined)

    def _cycle(self, cycle: int, model, pose: Pose) -> Generator[Row, None, np.ndarray]:
        """Compare a finetuning, and the flow before and after it. Returns the flow after it."""
        trained, finetuned = CYCLES[cycle]
        base = self._flows(model, training=True)
        yield from self._compare_flow(trained, base, FLOW_PX[1] if cycle else RAFT_PX)
        targets = draw_targets(base, pose.joints_2d)
        golden_loss = self._golden(f"flow{cycle}/loss")
        schedule = {"epochs": len(golden_loss), "iterations": ITERATIONS}
        loss = finetune_toward(model, self._frames, targets, **schedule)
        tolerance = FLOW_PX[cycle + 1]
        yield relative(f"{self._prefix}flow{cycle}/loss", loss, golden_loss, tolerance)
        flow = self._flows(model)
        yield from self._compare_flow(finetuned, flow, tolerance)
        yield self._compare_epe(cycle + 1, flow)
        return flow

    def _flows(self, model, training: bool = False) -> np.ndarray:
        model.train(training)
        return np.stack(list(estimate_flow(model, self._frames, iterations=ITERATIONS)))

    def _refine(self, flow: np.ndarray) -> Pose:
        steps = int(self._case["pose_steps"])
        return refine_as_paper(self._metro, self._keypoints, flow, steps).in_estimator_axes()

    def _golden(self, name: str) -> np.ndarray:
        return self._case[self._prefix + name]

    def _row(self, name: str, actual, expected, tolerance: float) -> Row:
        return absolute(self._prefix + name, actual, expected, tolerance)

    def _compare_flow(self, name: str, flow: np.ndarray, tolerance: float) -> Iterator[Row]:
        """Compare the flow at the stored pixels, and the target that is made from their flow."""
        expected = self._golden(name)
        stride = int(self._case["flow_stride"]) if "flow_stride" in self._case else 1
        yield self._row(f"{name} (px)", flow[:, ::stride, ::stride], expected, tolerance)
        target = f"{name.partition('/')[0]}/target"
        if name in (trained for trained, _ in CYCLES) and self._prefix + target in self._case:
            pose = "pose0" if name.startswith("flow0") else "pose1"
            actual = draw_targets(expected, self._golden(f"{pose}/joints_optim")[:, 0])
            yield self._row(target, actual, self._golden(target)[: len(actual)], EXACT)

    def _compare_epe(self, cycle: int, flow: np.ndarray) -> Row:
        name = f"epe_sum_cycle{cycle}"
        actual = sum(epe_sums(flow, self._labels))
        return relative(self._prefix + name, actual, self._golden(name), EPE_RELATIVE)

    def _compare_poses(self, pose: Pose) -> Iterator[Row]:
        """Compare the MPJPE of our refined pose, and the MPJPE computed for the authors' poses."""
        for which, name, joints, tolerance in (
            ("mpjpe_optim", "mpjpe_optim", pose.joints_3d, 1000 * POSE_M_OTHER_STOP),
            ("mpjpe of X_optim", "mpjpe_optim", self._golden("pose1/X_optim")[:, 0], EXACT),
            ("mpjpe_orig", "mpjpe_orig", self._metro.joints_3d, EXACT),
        ):
            actual = mpjpe_per_frame(joints, self._truth)
            yield self._row(f"{which} (mm)", actual, self._golden(name), tolerance)
