"""Score the ways to finetune a pose network on one real recording: `make results-train-pose`.

    PYTHONPATH=docs/examples/train_pose python -m benchmarks.train_pose FOLDER

FOLDER is the output of `benchmarks.h36m_sample`. This runs one cycle of the example in
docs/examples/train_pose on the first half of the recording, once for each loss. It then scores the
network's single frames in both halves, and writes its table into docs/explanations/benchmarks.md.
"""

import sys
from pathlib import Path

import finetune_jointly as example
import numpy as np
from pose_network import PoseNetwork

from flowpose import Clip, steps
from flowpose.arrays import Joints3D
from flowpose.geometry.camera import rotate_from_crop_camera
from flowpose.geometry.skeletons import HEAD, NECK
from tools.pages import make_table, write_results

N_TRAINED_FRAMES = 197
N_STEPS = 400
VIDEO_KEYS = {"fps": 10, "intrinsics": [1149.68, 1147.59, 508.85, 508.06], "cuts": []}
FRAMES = {"first": 0, "step": 1, "max_side": 256}


def format_errors(joints: Joints3D, clip: Clip, true: Joints3D) -> list[str]:
    """Write "MPJPE / PA-MPJPE" in mm for the trained frames, and for the others if there are any.

    Args:
        joints: The joints in the first T frames, in the axes of the crop, shape (T, 14, 3).
        clip: The clip of these frames, which says where the crop is.
        true: The true joints in all frames, in the camera's axes.
    """
    joints = rotate_from_crop_camera(joints, clip.pose.in_estimator_axes().root_translation)
    # MediaPipe has neither the neck nor the head of Human3.6M.
    joints[:, [NECK, HEAD]] = np.nan
    errors = [metric(joints, true[: len(joints)]) for metric in (steps.mpjpe, steps.pa_mpjpe)]
    halves = np.split(np.array(errors), [N_TRAINED_FRAMES], axis=1)
    return [
        "{:.1f} / {:.1f}".format(*np.nanmean(half, (1, 2))) if half.size else "" for half in halves
    ]


def main(folder: Path) -> None:
    """Train a network with each loss, and write the table."""
    true, video = np.load(folder / "labels.npz")["joints_3d"], folder / "images"

    def score(network: PoseNetwork) -> list[str]:
        whole = example.load_clip(video, network, frames=FRAMES, **VIDEO_KEYS)
        return format_errors(whole.pose.in_estimator_axes().joints_3d, whole, true)

    first_half = FRAMES | {"count": N_TRAINED_FRAMES}
    clip = example.load_clip(video, PoseNetwork(), frames=first_half, **VIDEO_KEYS)
    flows = np.asarray(steps.estimate_flow(clip, flow=example.FLOW))
    _, flows = example.train_raft(None, clip, clip.pose, flows, N_STEPS)
    paper, guided = example.refine_as_paper(clip, flows), example.refine_as_guided(clip, flows)
    losses = {
        "control: the network's own pose as the target": example.make_target_loss(
            clip.pose.in_estimator_axes().joints_3d
        ),
        "the energy as the loss": example.make_energy_loss(clip, flows),
        "control: the energy without flow": example.make_energy_loss(clip, flows, {"flow": 0}),
        "the paper's pose as the target": example.make_target_loss(paper),
        "the guided pose as the target": example.make_target_loss(guided),
    }

    rows = [["the pretrained network", *score(PoseNetwork())]]
    for title, loss in losses.items():
        network = PoseNetwork()
        example.train_pose_network(network, clip, loss, N_STEPS)
        rows.append([title, *score(network)])
        print(*rows[-1], sep="  ", flush=True)
    rows.append(["the paper's pose itself", *format_errors(paper, clip, true)])
    rows.append(["the guided pose itself", *format_errors(guided, clip, true)])
    table = make_table(["MPJPE / PA-MPJPE (mm)", "the trained half", "the other half"], rows)
    print(table)
    write_results("make results-train-pose", "errors", table)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
