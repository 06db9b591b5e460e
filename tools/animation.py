"""Draw the README's animation of a video with its 3D pose and optical flow: `make animation`.

The program runs the guided method on the demo's first camera view, and writes
docs/images/animation.gif. The animation shows the whole video, so that no favourable moment is
picked.
"""

import numpy as np
import yaml
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from mpl_toolkits.mplot3d import Axes3D
from PIL import Image

import flowpose
from flowpose.geometry.frames import CropTransform
from flowpose.io.video.source import VideoFrames
from flowpose.viz.overlay import list_bones
from flowpose.viz.palette import draw_lines, estimate_max_magnitude, flow_to_rgb
from flowpose.viz.panels import draw_image
from tools import ROOT

# Every third frame gives 20 Hz. They are played at half the speed.
FRAMES, RATE_HZ, FRAME_DURATION_MS = range(0, 100, 3), 20, 100
SIDE_PX = 640
# The view of the 3D pose turns by this angle to each side of the camera, which shows its depth.
TURN_DEG = 30


def draw_3d_pose(axes: Axes3D, person: flowpose.Person, t: int) -> None:
    """Draw one frame's 3D skeleton above a grid on the ground.

    In the course of the video, the viewpoint swings to both sides of the real camera, which makes
    the depth visible.

    Args:
        axes: The 3D axes to draw into, whose third axis points up.
        person: The estimated poses of the whole video.
        t: The index of the frame.
    """
    joints = person.joints_world[..., [2, 0, 1]]
    centre = joints.mean((0, 1)) * [1, 1, 0]
    joints, (x, y, _) = joints - centre, person.camera_to_world[[2, 0, 1], 3] - centre
    for position in np.linspace(-1, 1, 5):
        axes.plot([position] * 2, [-1, 1], 0, color="0.8", linewidth=1)
        axes.plot([-1, 1], [position] * 2, 0, color="0.8", linewidth=1)
    for a, b, colour in list_bones(person):
        axes.plot(*joints[t, [a, b]].T, color=colour, linewidth=3, solid_capstyle="round")
    axes.set(xlim=(-1, 1), ylim=(-1, 1), zlim=(-0.1, 1.9))
    axes.set_box_aspect((1, 1, 1), zoom=1.5)
    turn = TURN_DEG * np.sin(2 * np.pi * t / len(joints))
    axes.view_init(elev=12, azim=np.degrees(np.arctan2(y, x)) + turn)
    axes.set_axis_off()


def draw_frame(image: np.ndarray, person: flowpose.Person, t: int, flow: np.ndarray) -> Image.Image:
    """Draw one frame of the animation: the video with its skeleton, the 3D pose, and the flow.

    Args:
        image: The RGB frame, shape (H, W, 3). The skeleton is drawn into it in place.
        person: The estimated poses of the whole video.
        t: The index of the frame.
        flow: The frame's optical flow, shape (H, W, 2), divided by the magnitude that gets the most
            saturated colour.

    Returns:
        An RGB image with the three panels side by side.
    """
    for a, b, colour in list_bones(person):
        draw_lines(image, person.joints_2d[t][None, [a, b]], colour, 5)
    figure = Figure((9, 3.25), dpi=92)
    figure.subplots_adjust(0.002, 0.01, 0.998, 0.91, wspace=0.03)
    draw_image(figure.add_subplot(1, 3, 1), "", image)
    draw_3d_pose(figure.add_subplot(1, 3, 2, projection="3d"), person, t)
    draw_image(figure.add_subplot(1, 3, 3), "", flow_to_rgb(flow))
    for n, title in enumerate(["video", "3D pose", "optical flow"]):
        figure.text((n + 0.5) / 3, 0.935, title, ha="center", fontsize=13)
    canvas = FigureCanvasAgg(figure)
    canvas.draw()
    return Image.fromarray(np.asarray(canvas.buffer_rgba())).convert("RGB")


def main() -> None:
    """Estimate the poses and the flow of the demo's video, and write docs/images/animation.gif."""
    view = yaml.safe_load((ROOT / "config/config.yaml").read_text())["sequences"]["cam01"]
    whole = list(VideoFrames(flowpose.steps.fetch_demo_video(), FRAMES, None))
    crop = CropTransform.from_video_size(whole[0].shape[1::-1], view["crop"], SIDE_PX)
    video = np.array([crop.apply(image) for image in whole])
    people = flowpose.video_poses(video, fps=RATE_HZ)
    flows = np.asarray(flowpose.video_flow(video, people=people))
    flows /= estimate_max_magnitude(flows)
    images = [draw_frame(video[t], people[1], t, flow) for t, flow in enumerate(flows)]
    path = ROOT / "docs/images/animation.gif"
    images[0].save(path, append_images=images[1:], duration=FRAME_DURATION_MS, loop=0)


if __name__ == "__main__":
    main()
