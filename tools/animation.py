"""Draw the animation of the README, docs/animation.gif: `make animation`.

It shows the guided method on the whole video of the demo's first camera, so no moment was chosen.
"""

import numpy as np
import yaml
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from PIL import Image

import flowpose
from flowpose.datasets.joint_labels import read_multiview
from flowpose.viz.palette import COLOURS, estimate_max_magnitude, flow_to_rgb
from flowpose.viz.panels import draw_image, draw_side_views, view_from_side
from tools import ROOT

CAMERA = "cam01"
# Every third frame gives 20 Hz. They are played at half the speed.
FRAMES = {"first": 0, "step": 3, "width": 320}
FRAME_DURATION_MS = 100
# The person is in these columns of the frames.
COLUMNS = np.s_[:, 30:290]


def draw_frame(image, flows, poses, radius: float) -> Image.Image:
    """Draw an image, its two coloured flows, and two sets of 3D poses within `radius` m."""
    figure = Figure((10, 2.75), dpi=86)
    figure.subplots_adjust(0.002, 0.01, 0.998, 0.9, wspace=0.03)
    panels = figure.subplots(1, 5)
    draw_image(panels[0], "video", image[COLUMNS])
    draw_side_views(panels[3:], poses)
    for n, series in enumerate(("before", "after")):
        draw_image(panels[1 + n], "", flows[n][COLUMNS])
        panels[1 + n].set_title(f"flow {series}", color=COLOURS[series])
        panels[3 + n].set_title(f"3D pose {series}", color=COLOURS[series])
        half_width = radius * image[COLUMNS].shape[1] / image.shape[0]
        panels[3 + n].axis((-half_width, half_width, radius, -radius))
    canvas = FigureCanvasAgg(figure)
    canvas.draw()
    return Image.fromarray(np.asarray(canvas.buffer_rgba())).convert("RGB")


def main() -> None:
    """Run the method, and write the animation."""
    view = yaml.safe_load((ROOT / "config/config.yaml").read_text())["sequences"][CAMERA]
    estimator = view["estimators"]["mediapipe"]
    clip = flowpose.estimate_pose(
        view["video"], crop=view["crop"], frames=FRAMES, estimator=estimator
    )
    initial = flowpose.estimate_flow(clip, flow="dis")
    pose = flowpose.refine_pose(clip, initial)
    flows = initial, flowpose.adapt_flow(clip, initial, pose, crop_flow="dis")
    truth = read_multiview(view["truth"]["file"], CAMERA).joints_3d[clip.header.index]

    magnitude = estimate_max_magnitude(initial.array)
    radius = 1.1 * np.nanmax(np.abs([view_from_side(joints) for joints in truth]))
    images = []
    for t in range(len(initial)):
        colours = [flow_to_rgb(pairs[t] / magnitude) for pairs in flows]
        poses = [
            {"truth": truth[t], "before": clip.pose.joints_3d[t]},
            {"truth": truth[t], "after": pose.joints_3d[t]},
        ]
        images.append(draw_frame(clip.frames[t], colours, poses, radius))
    path = ROOT / "docs/animation.gif"
    images[0].save(path, append_images=images[1:], duration=FRAME_DURATION_MS, loop=0)


if __name__ == "__main__":
    main()
