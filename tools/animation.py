"""Draw the animation of the README, docs/animation.gif: `make animation`.

It shows the whole video of the demo's first camera, so no moment was chosen.
"""

import numpy as np
import yaml
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from PIL import Image

import flowpose
from benchmarks.wild.flows import RAFT, run_raft
from flowpose.flow.dis import search_flow
from flowpose.geometry.frames import CropTransform
from flowpose.geometry.skeletons import FLOW_BONES
from flowpose.io.video.source import VideoFrames
from flowpose.viz.palette import COLOURS, draw_lines, estimate_max_magnitude, flow_to_rgb
from flowpose.viz.panels import draw_image
from tools import ROOT

# Every third frame gives 20 Hz. They are played at half the speed.
FRAMES, RATE_HZ, FRAME_DURATION_MS = range(0, 100, 3), 20, 100
SIDE_PX = 480


def draw_frame(images: dict[str, np.ndarray]) -> Image.Image:
    """Draw RGB images side by side, below their titles."""
    figure = Figure((10, 2.8), dpi=90)
    figure.subplots_adjust(0.002, 0.01, 0.998, 0.9, wspace=0.03)
    for panel, title in zip(figure.subplots(1, len(images)), images, strict=True):
        draw_image(panel, title, images[title])
    canvas = FigureCanvasAgg(figure)
    canvas.draw()
    return Image.fromarray(np.asarray(canvas.buffer_rgba())).convert("RGB")


def main() -> None:
    """Run the three methods, and write the animation."""
    view = yaml.safe_load((ROOT / "config/config.yaml").read_text())["sequences"]["cam01"]
    whole = list(VideoFrames(view["video"], FRAMES, None))
    crop = CropTransform.from_video_size(whole[0].shape[1::-1], view["crop"], SIDE_PX)
    video, pairs = np.array([crop.apply(image) for image in whole]), range(len(whole) - 1)
    people = flowpose.video_poses(video, fps=RATE_HZ)
    flows = {
        "DIS": [search_flow(video[t], video[t + 1]) for t in pairs],
        "flowpose": list(flowpose.video_flow(video, people=people)),
        RAFT: run_raft(video, pairs).flows,
    }
    joints = people[1].joints_2d
    magnitude, images = estimate_max_magnitude(flows[RAFT]), []
    for t in pairs:
        draw_lines(video[t], joints[t][np.array(FLOW_BONES)], COLOURS["after"], 4)
        colours = {name: flow_to_rgb(own[t] / magnitude) for name, own in flows.items()}
        images.append(draw_frame({"the video and its pose": video[t], **colours}))
    path = ROOT / "docs/animation.gif"
    images[0].save(path, append_images=images[1:], duration=FRAME_DURATION_MS, loop=0)


if __name__ == "__main__":
    main()
