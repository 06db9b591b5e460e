"""Draw the first cycle of the paper's method, docs/images/cycle.png: a part of `make results-demo`.

The figure shows the middle pair of frames of the demo's first video.
"""

from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.frames_file import open_frames, read_header
from flowpose.io.storage.pose_file import read_pose
from flowpose.paper.targets import draw_target
from flowpose.settings import FinetuningSettings
from flowpose.viz.panels import create_figure, draw_flows, draw_image, find_person_crop
from tools import ROOT

SEQUENCE = ROOT / "results/demo/cam01"
FLOWS = "flows/quick-raft/flow_0.h5", "paper/mediapipe.quick-raft.fast/flow_1.h5"


def main() -> None:
    """Draw the training target again, and write the figure."""
    header = read_header(SEQUENCE / "frames.h5")
    pose = read_pose(SEQUENCE / "estimators/mediapipe/pose_0.h5").in_estimator_axes()
    t = (len(header.time) - 1) // 2
    with (
        open_frames(SEQUENCE / "frames.h5") as frames,
        open_flows(SEQUENCE / FLOWS[0]) as initial,
        open_flows(SEQUENCE / FLOWS[1]) as finetuned,
    ):
        image, before, after = frames[t], initial[t], finetuned[t]
    target = draw_target(before, pose, t, FinetuningSettings().limb_width)
    flows = {"RAFT's flow": before, "the drawn target": target, "the new flow": after}
    crop = find_person_crop(image, [pose.joints_2d[t]])
    with create_figure([ROOT / "docs/images/cycle.png"], "", (12, 3.6)) as figure:
        first, *others = figure.subplots(1, 4)
        draw_image(first, "the frame", image[crop])
        draw_flows(others, [flow[crop] / header.scales[t + 1] for flow in flows.values()])
        for axes, title in zip(others, flows, strict=True):
            axes.set_title(title)


if __name__ == "__main__":
    main()
