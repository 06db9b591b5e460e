"""Draw docs/rules.png, the chain of rules in the paper's experiment."""

from pathlib import Path

import matplotlib.pyplot as plt
from matplotlib.patches import FancyBboxPatch

INPUT_COLOUR = "#eeeeee"
RULE_COLOUR = "#dbe9f6"
CYCLE_COLOUR = "#fde3c8"
WIDTH = 2.1
HEIGHT = 0.8
# By the name of a rule or an input: x, y, colour, title and subtitle.
BOXES = {
    "video": (0, 3, INPUT_COLOUR, "Video", ".mp4"),
    "metro": (0, 1.5, INPUT_COLOUR, "METRO, DCPose", "estimates"),
    "labels": (0, 0, INPUT_COLOUR, "Labels", "VideoPose3D's .npz"),
    "frames": (2.6, 3, RULE_COLOUR, "Frames", "frames"),
    "estimates": (2.6, 1.5, RULE_COLOUR, "3D pose, 2D joints", "estimates"),
    "truth": (2.6, 0, RULE_COLOUR, "Ground truth", "truth"),
    "flow": (5.2, 3, RULE_COLOUR, "RAFT's flow", "flow_initial"),
    "finetune": (7.9, 3, CYCLE_COLOUR, "Finetune RAFT", "flow_paper"),
    "refine": (7.9, 1.5, CYCLE_COLOUR, "Refine the pose", "pose_refined"),
    "scores": (10.7, 1.5, RULE_COLOUR, "Errors", "flow_scores, pose_scores"),
    "table": (10.7, 0, RULE_COLOUR, "Table", "table"),
}
# The corners of each arrow.
ARROWS = (
    *([(1.05, y), (1.55, y)] for y in (0, 1.5, 3)),
    [(3.65, 3), (4.15, 3)],
    [(6.25, 3), (6.85, 3)],
    [(3.65, 1.5), (6.85, 1.5)],
    [(7.6, 1.9), (7.6, 2.6)],
    [(8.2, 2.6), (8.2, 1.9)],
    [(8.95, 3), (10.7, 3), (10.7, 1.9)],
    [(8.95, 1.65), (9.65, 1.65)],
    [(3.65, 0), (9.33, 0), (9.33, 1.3), (9.65, 1.3)],
    [(10.7, 1.1), (10.7, 0.4)],
)


def draw_rules(path: Path) -> None:
    """Draw the boxes and arrows.

    Args:
        path: the image to write.
    """
    figure, axes = plt.subplots(figsize=(11, 3.6))
    axes.set(xlim=(-1.15, 11.85), ylim=(-0.5, 3.95), aspect="equal")
    axes.axis("off")
    axes.add_patch(FancyBboxPatch((6.75, 1), 2.3, 2.75, "round,pad=0.08", fill=False, ls="--"))
    axes.text(7.9, 3.6, "cycles, per sequence", ha="center", va="center", style="italic")
    axes.text(7.5, 2.25, "pose", ha="right", va="center")
    axes.text(8.3, 2.25, "flow", ha="left", va="center")
    for x, y, colour, title, subtitle in BOXES.values():
        corner = x - WIDTH / 2, y - HEIGHT / 2
        style = "round,pad=0,rounding_size=0.1"
        axes.add_patch(FancyBboxPatch(corner, WIDTH, HEIGHT, style, fc=colour, ec="0.4"))
        axes.text(x, y + 0.13, title, ha="center", va="center", weight="bold", size=10.5)
        axes.text(x, y - 0.19, subtitle, ha="center", va="center", color="0.3", size=9)
    for *corners, tip in ARROWS:
        axes.plot(*zip(*corners, strict=True), color="0.2", lw=1.2)
        arrow = {"arrowstyle": "-|>", "color": "0.2", "lw": 1.2, "shrinkA": 0, "shrinkB": 0}
        axes.annotate("", tip, corners[-1], arrowprops=arrow)
    figure.subplots_adjust(0, 0, 1, 1)
    figure.savefig(path, dpi=130, facecolor="white")


if __name__ == "__main__":
    draw_rules(Path(__file__).with_name("rules.png"))
