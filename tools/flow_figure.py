"""Draw the README's comparison of the guided flow with RAFT, docs/flows.jpg: `make flow-figure`.

Both methods estimate the flow in the first nine frames of a runner on a treadmill, at 360 x 640 px.
The figure shows the pair of frames on which the two flows differ most, so it does not flatter the
guided method.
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

FRAMES, RATE_HZ, SIDE_PX = range(9), 30, 640
# The rows and the columns of the scaled frames that contain the runner.
RUNNER = np.s_[280:, 20:340]


def main() -> None:
    """Estimate both flows, and write the figure."""
    (path,) = fetch(ROOT / "resources/downloads/treadmill", url=URL, sha256=SHA256)
    whole = list(VideoFrames(path, FRAMES, None))
    scaling = CropTransform.from_video_size(whole[0].shape[1::-1], None, None, SIDE_PX)
    video = np.array([scaling.apply(image) for image in whole])
    guided = np.asarray(flowpose.video_flow(video, fps=RATE_HZ))
    raft = np.asarray(flowpose.video_flow(video, fps=RATE_HZ, flow="raft", people=0))
    t = int(np.linalg.norm(guided - raft, axis=-1).mean((1, 2)).argmax())
    flows = {"the guided method": guided[t], "RAFT": raft[t]}
    max_magnitude = estimate_max_magnitude(flows.values())
    with create_figure([ROOT / "docs/flows.jpg"], "", (10, 4.1)) as figure:
        first, *others = figure.subplots(1, 3)
        draw_image(first, f"frame {t}", video[t][RUNNER])
        for axes, (name, flow) in zip(others, flows.items(), strict=True):
            draw_image(axes, name, flow_to_rgb(flow[RUNNER] / max_magnitude))
        draw_image(others[-1].inset_axes((0.78, 0.8, 0.2, 0.18)), "", render_colour_wheel(201))


if __name__ == "__main__":
    main()
