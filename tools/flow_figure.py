"""Draw the README's comparison of the guided flow with RAFT, docs/images/flows.jpg: `make
flow-figure`.

Both methods estimate the flow of a runner on a treadmill, at 360 x 640 px. The pair of frames was
chosen to show a weakness of the guided method: the far leg swings fast just behind the near leg.
"""

import numpy as np

import flowpose
from benchmarks.bench_page import SHA256, URL
from flowpose.geometry.frames import CropTransform
from flowpose.io.storage.download import fetch
from flowpose.io.video.source import VideoFrames
from flowpose.viz.palette import estimate_max_magnitude, flow_to_rgb, render_colour_wheel
from flowpose.viz.panels import create_figure, draw_image
from tools import ROOT

FRAMES, SHOWN_FRAME, RATE_HZ, SIDE_PX = range(20, 70), 23, 30, 640
# The rows and the columns of the scaled frames that contain the runner.
RUNNER = np.s_[280:, 20:340]


def main() -> None:
    """Estimate both flows, and write the figure."""
    (path,) = fetch(ROOT / "resources/downloads/treadmill", url=URL, sha256=SHA256)
    whole = list(VideoFrames(path, FRAMES, None))
    scaling = CropTransform.from_video_size(whole[0].shape[1::-1], None, None, SIDE_PX)
    video = np.array([scaling.apply(image) for image in whole])
    t = FRAMES.index(SHOWN_FRAME)
    flows = {
        "the guided method": flowpose.video_flow(video, fps=RATE_HZ)[t],
        "RAFT": flowpose.video_flow(video, fps=RATE_HZ, flow="raft", people=0)[t],
    }
    max_magnitude = estimate_max_magnitude(flows.values())
    with create_figure([ROOT / "docs/images/flows.jpg"], "", (10, 4.1)) as figure:
        first, *others = figure.subplots(1, 3)
        draw_image(first, "the first frame of the pair", video[t][RUNNER])
        for axes, (name, flow) in zip(others, flows.items(), strict=True):
            draw_image(axes, name, flow_to_rgb(flow[RUNNER] / max_magnitude))
        draw_image(others[-1].inset_axes((0.78, 0.8, 0.2, 0.18)), "", render_colour_wheel(201))


if __name__ == "__main__":
    main()
