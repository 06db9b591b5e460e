"""Compare the algorithm `paper` with results of the authors' code.

    python tests/helpers/golden_check.py DIR [--weights FILE] [--device cuda]

DIR contains cases as tests/golden/README.md describes them. There is a line of output for each
quantity. The exit status is 1 if one is out of tolerance or if there is no case.
"""

import argparse
import re
import sys
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path

import numpy as np
import torch
from exact_raft import estimate_flow, finetune_toward
from golden_compare import (
    BONE_M,
    CPU,
    EARLY_STEPS,
    EXACT,
    FLOW_PX,
    GRADIENT_RELATIVE,
    LOSS_EARLY,
    LOSS_LATE,
    PROJECTION_PX,
    RAFT_PX,
    STATISTICS,
    Row,
    absolute,
    as_rounded,
    compare_refined,
    draw_targets,
    epe_sums,
    mpjpe_per_frame,
    refine_as_paper,
    relative,
    subsample,
)
from golden_e2e import check_e2e
from golden_labels import check_labels
from refining import make_unscaled_clip
from torch.nn.functional import smooth_l1_loss

from flowpose._utils.allocator import keep_freed_memory
from flowpose._utils.devices import configure_torch
from flowpose.errors import FlowposeError
from flowpose.estimates.sources.metro_dcpose import DCPOSE_17
from flowpose.flow.networks.raft.weights import _convert_key, load_raft
from flowpose.geometry.skeletons import METRO_14, convert_joints
from flowpose.geometry.weak_perspective import SquareCrop, WeakCamera
from flowpose.paper.energy import PaperEnergy, _compute_bone_lengths
from flowpose.paper.sampling import FlowSampler
from flowpose.paper.targets import _sample_bones
from flowpose.types.pose import Keypoints, PaperVariables, Pose


class Case(Mapping):
    """The arrays of a case. Arrays that several cases share may be in inputs_<seed>.npz."""

    def __init__(self, path: Path) -> None:
        self.name = path.stem
        seed = next((word for word in path.stem.split("_") if re.fullmatch(r"s\d+", word)), "s0")
        shared = path.with_name(f"inputs_{seed}.npz")
        self._own = np.load(path, allow_pickle=False)
        self._shared = np.load(shared, allow_pickle=False) if shared.is_file() else {}

    def __getitem__(self, key: str) -> np.ndarray:
        return self._own[key] if key in self._own else self._shared[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self._own)

    def __len__(self) -> int:
        return len(self._own)

    @property
    def pose(self) -> Pose:
        crop = SquareCrop(self["scale"], self["start_pt"].astype(np.float64), int(self["img_size"]))
        camera = WeakCamera(self["cam"], crop)
        root_translation = np.zeros((len(self["X"]), 3))
        return Pose(
            self["X"], root_translation, camera.project(self["X"]), paper=PaperVariables(camera)
        )

    @property
    def keypoints(self) -> Keypoints:
        pixels = self["kp17"][..., :2]
        detected = (np.nan_to_num(convert_joints(pixels, DCPOSE_17, METRO_14)) != 0).any(-1)
        return Keypoints(convert_joints(pixels, DCPOSE_17, METRO_14), detected.astype(np.float64))


def check_unit(case: Case) -> Iterator[Row]:
    """Compare single functions, such as the projection of joints and the lookup of flow."""
    flow, pose, pixels = case["flow"], case.pose, case["project"][:, 0]
    yield absolute("project", pose.joints_2d, pixels, PROJECTION_PX)
    lengths = _compute_bone_lengths(torch.tensor(pose.joints_3d)).numpy()
    yield absolute("bone_length", lengths, case["bone_length"], BONE_M)
    points = pixels[:-1].astype(np.float64)
    sampled = FlowSampler(flow, 14)(points)
    yield absolute("flow_lookup", sampled, case["flow_lookup"], EXACT)
    keypoints = case.keypoints
    yield absolute("x_det", np.nan_to_num(keypoints.joints_2d), case["x_det"][:, 0], EXACT)
    yield absolute("confidence", keypoints.weights(), case["confidence"][:, 0, :, 0], EXACT)
    yield absolute(
        "skel", np.stack([_sample_bones(frame) for frame in pixels]), case["skel"][:, 0], EXACT
    )
    target = case["target"][: len(flow)]
    yield absolute("target", draw_targets(flow, pixels)[: len(target)], target, EXACT)
    labels = subsample(case["gt2d_allframes"], len(pixels))
    actual = sum(epe_sums(flow, labels))
    for cycle in range(3):
        yield relative(f"epe_sum_cycle{cycle}", actual, case[f"epe_sum_cycle{cycle}"], EXACT)
    truth = case["gt3d_cam_allframes"]
    for which, joints in (("optim", case["X_optim"]), ("orig", case["X"])):
        yield absolute(
            f"mpjpe_{which}", mpjpe_per_frame(joints, truth), case[f"mpjpe_{which}"], EXACT
        )


def check_pose(case: Case) -> Iterator[Row]:
    """Compare the steps of the pose refinement."""
    pose, keypoints, flow = case.pose, case.keypoints, case["flow"]
    yield absolute("joints_orig", pose.joints_2d, case["joints_orig"][:, 0], PROJECTION_PX)
    energy = PaperEnergy(make_unscaled_clip(pose, keypoints, flow), flow)
    trace = dict(
        zip(case["trace_steps"], zip(case["trace_X"], case["trace_cam"], strict=True), strict=True)
    )
    for step in (int(key.removeprefix("terms_")) for key in case if key.startswith("terms_")):
        if step in trace:
            yield from check_terms(energy, trace[step], case[f"terms_{step}"], step)
    for i, step in enumerate(case["grad_steps"]):
        if step in trace:
            variables = as_variables(*trace[step])
            gradients = torch.autograd.grad(sum(energy(*variables).values()), variables)
            for name, gradient in zip(("grad_X", "grad_cam"), gradients, strict=True):
                actual = gradient.numpy()
                expected = case[name][i].reshape(actual.shape)
                norm = np.linalg.norm(expected) or 1.0
                difference = float(np.linalg.norm(actual - expected) / norm)
                yield Row(f"{name} at step {step}, relative", difference, GRADIENT_RELATIVE)
    refined = refine_as_paper(pose, keypoints, flow, int(case["pose_steps"]))
    yield from compare_refined(refined, case["loss"], case["X_optim"], case["camera_optim"])
    stopped_alike = len(refined.loss) == len(case["loss"])
    tolerance = 1e-2 if stopped_alike else 0.5
    yield absolute("joints_optim (px)", refined.joints_2d, case["joints_optim"][:, 0], tolerance)


def energy_terms(energy: PaperEnergy, joints, camera) -> dict[str, np.ndarray]:
    """Compute the unweighted terms of each frame, or of each pair of frames."""
    terms = {}
    for name, residual in energy.residuals(joints, camera).items():
        losses = smooth_l1_loss(residual, torch.zeros_like(residual), reduction="none")
        terms[name] = losses.flatten(1).sum(1).detach().numpy()
    return terms


def check_terms(energy, point, golden: np.ndarray, step: int) -> Iterator[Row]:
    """Compare the unweighted terms of the energy. Those between frames start at the second one."""
    terms = energy_terms(energy, *as_variables(*point))
    columns = {"camera": 0, "temporal": 2, "bones": 3, "flow": 4, "keypoints": 5, "prior": 6}
    tolerance = LOSS_EARLY if step < EARLY_STEPS else LOSS_LATE
    for name, column in columns.items():
        actual = terms[name]
        expected = golden[len(golden) - len(actual) :, column]
        scale = np.abs(expected).max() or 1.0
        yield absolute(f"term {name} at step {step}", actual / scale, expected / scale, tolerance)


def as_variables(joints: np.ndarray, camera: np.ndarray) -> list[torch.Tensor]:
    """Convert joints and cameras to the arguments of the energy, with gradients."""
    arrays = joints.reshape(-1, 14, 3), camera.reshape(-1, 3)
    return [torch.tensor(array, dtype=torch.float32, requires_grad=True) for array in arrays]


def check_raft_step(case: Case, weights: Path, device: torch.device = CPU) -> Iterator[Row]:
    """Compare RAFT's inference and one training step."""
    frames = [case["image1"], case["image2"]]
    model = load_raft(weights, "raft_large").to(device)
    for iterations in (n for n in (1, 5, 20) if f"eval_up_{n}" in case):
        flow = next(estimate_flow(model, frames, iterations=iterations))
        yield absolute(f"eval_up_{iterations} (px)", flow, case[f"eval_up_{iterations}"], RAFT_PX)
    other = load_raft(weights, "raft_large").to(device)
    trained = next(estimate_flow(other.train(), frames, iterations=20))
    yield absolute("train_up_20 (px)", trained, case["train_up_20"], RAFT_PX)
    loss = finetune_toward(model, frames, [case["target"]], epochs=1, iterations=20)
    yield relative("loss", loss[0, 0], case["loss"], LOSS_EARLY)
    yield from compare_parameters(model, case)
    stepped = next(estimate_flow(model, frames, iterations=20))
    yield absolute("eval_up_20_after_step (px)", stepped, case["eval_up_20_after_step"], FLOW_PX[1])


def compare_parameters(model, case: Case) -> Iterator[Row]:
    """Compare gradients and BatchNorm statistics after a step. The flow shows the new weights."""
    parameters, state = dict(model.named_parameters()), model.state_dict()
    largest = max(float(case[key]) for key in case if key.startswith("gradnorm/"))
    for key in case:
        kind, _, name = key.partition("/")
        own_name = _convert_key(name) if name else None
        if own_name is None:
            continue
        if kind == "gradnorm" and float(case[key]) > 1e-6 * largest:
            norm = parameters[own_name].grad.double().norm()
            yield relative(key, float(norm), case[key], GRADIENT_RELATIVE)
        elif kind == "grad" and np.linalg.norm(case[key]) > 1e-6 * largest:
            difference = np.linalg.norm(parameters[own_name].grad.cpu().numpy() - case[key])
            yield Row(key, float(difference / np.linalg.norm(case[key])), GRADIENT_RELATIVE)
        elif kind == "bn_after":
            yield absolute(key, state[own_name].cpu().numpy(), case[key], STATISTICS)


def check_all(folder: Path, weights: Path | None, device: torch.device = CPU) -> Iterator[Row]:
    """Run the checks for all cases in a folder. On a GPU, only those of RAFT are run."""
    own = folder / "raft-random.pth"
    weights = own if own.is_file() or weights is None else weights
    checks = {
        "raft_step_*.npz": lambda path: as_rounded(check_raft_step(Case(path), weights, device)),
        "e2e_*.npz": lambda path: as_rounded(check_e2e(path, weights, device)),
    }
    if device.type == "cpu":
        checks |= {
            "unit_*.npz": lambda path: check_unit(Case(path)),
            "pose_*.npz": lambda path: check_pose(Case(path)),
            "vp3d.npz": check_labels,
        }
    if (folder / "adv.npz").is_file():
        print("adv.npz: of a layout that is not known here, not compared")
    for pattern, check in checks.items():
        for path in sorted(folder.glob(pattern)):
            for row in check(path):
                yield replace(row, name=f"{path.stem} {row.name}")


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("folder", type=Path, metavar="DIR")
    parser.add_argument("--weights", type=Path, metavar="FILE", help="RAFT, if DIR has none")
    parser.add_argument("--device", type=torch.device, default="cpu", help="of RAFT: cpu or cuda")
    arguments = parser.parse_args()
    keep_freed_memory()
    print(f"{'quantity':52} {'largest':>9} {'allowed':>9}")
    rows = []
    try:
        with configure_torch(threads=1):
            for row in check_all(arguments.folder, arguments.weights, arguments.device):
                rows.append(row)
                print(row, flush=True)
    except FlowposeError as error:
        print(error)
        return 1
    failed = sum(not row.ok for row in rows)
    print(
        f"{len(rows)} quantities compared, {failed} out of tolerance" if rows else "no case found"
    )
    return 1 if failed or not rows else 0


if __name__ == "__main__":
    sys.exit(main())
