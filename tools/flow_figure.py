"""Draw two comparisons of the guided flow with RAFT's: `make flow-figure`.

Both methods estimate the flow of a runner on a treadmill, at 360 x 640 px. docs/images/flows.jpg
shows a typical pair of frames: the one with the median difference between the two flows.
docs/images/lost_shank.jpg shows a pair that we chose for a failure of the guided method.
"""

import numpy as np

import flowpose
from flowpose.arrays import Flow, Frame
from flowpose.frames.video.source import VideoFrames
from flowpose.geometry.frames import CropTransform
from flowpose.geometry.vectors import norm
from flowpose.viz.palette import estimate_max_magnitude, flow_to_rgb, render_colour_wheel
from flowpose.viz.panels import create_figure, draw_image
from tools import ROOT
from tools.treadmill import fetch_treadmill

FRAMES, FAILED_FRAME, RATE_HZ, SIDE_PX = range(20, 70), 23, 30, 640
# The rows and the columns of the scaled frames that contain the runner.
RUNNER = np.s_[280:, 20:340]


def draw_pair(name: str, image: Frame, guided: Flow, raft: Flow) -> None:
    """Draw a frame beside its two flows, as the file `name` in docs/images."""
    flows = {"the guided method": guided, "RAFT": raft}
    max_magnitude = estimate_max_magnitude(flows.values())
    with create_figure([ROOT / "docs/images" / name], "", (10, 4.1)) as figure:
        first, *others = figure.subplots(1, 3)
        draw_image(first, "the first frame of the pair", image[RUNNER])
        for axes, (title, flow) in zip(others, flows.items(), strict=True):
            draw_image(axes, title, flow_to_rgb(flow[RUNNER] / max_magnitude))
        draw_image(others[-1].inset_axes((0.78, 0.8, 0.2, 0.18)), "", render_colour_wheel(201))


def main() -> None:
    """Estimate both flows of all pairs, and write the figures."""
    path = fetch_treadmill()
    whole = list(VideoFrames(path, FRAMES, None))
    scaling = CropTransform.from_video_size(whole[0].shape[1::-1], None, None, SIDE_PX)
    video = np.array([scaling.apply(image) for image in whole])
    guided = np.asarray(flowpose.video_flow(video, fps=RATE_HZ))
    raft = np.asarray(flowpose.video_flow(video, fps=RATE_HZ, flow="raft", people=0))
    differences = [difference[RUNNER].mean() for difference in norm(guided - raft)]
    typical = np.argsort(differences)[len(differences) // 2]
    for name, t in ("flows.jpg", typical), ("lost_shank.jpg", FRAMES.index(FAILED_FRAME)):
        draw_pair(name, video[t], guided[t], raft[t])


if __name__ == "__main__":
    main()
