"""The definitions of the scenes that `make scenes` renders: body, clothes, motion and camera.

`SCENES` are short videos, and `LONG_SCENES` have enough frames for a finetuning.
"""

from dataclasses import dataclass
from functools import partial

from benchmarks.scenes.clothing import Outfit

# The shape parameters of the body model anny. Its gender is 0 for men and 1 for women.
MAN = {"gender": 0.0, "age": 0.75, "height": 0.42, "muscle": 0.6}
HEAVY_MAN = {"gender": 0.0, "age": 0.85, "height": 0.35, "weight": 1.0, "muscle": 0.3}
THIN_MAN = {"gender": 0.1, "age": 0.7, "height": 0.5, "weight": 0.2}
WOMAN = {"gender": 1.0, "age": 0.75, "height": 0.45}
HEAVY_WOMAN = {"gender": 1.0, "age": 0.8, "height": 0.38, "weight": 1.0, "muscle": 0.3}


@dataclass(frozen=True)
class Scene:
    """The description of one rendered video of a moving person.

    Attributes:
        name: The name of the output folder, and of the motion in resources/mocap/scenes.npz. It
            also selects the random seed.
        phenotype: The shape parameters of the body model anny, each from 0 to 1.
        outfit: The person's clothes.
        azimuth_deg: The side from which the person is seen in the middle of the video: 0 shows the
            front, and 90 the right side.
        distance_m: The horizontal distance from the camera to the person in the middle of the
            video.
        camera_height_m: The height of the camera above the floor.
        camera_speed_m_s: The speed at which the camera moves to the right.
        pan_deg_s: The speed at which the camera turns to the right.
        fps: The frame rate in Hz.
        n_frames: The length of the video.
        width_px: The width of the frames. Their height is three quarters of it.
    """

    name: str
    phenotype: dict[str, float]
    outfit: Outfit
    azimuth_deg: float
    distance_m: float
    camera_height_m: float = 1.3
    camera_speed_m_s: float = 0.0
    pan_deg_s: float = 0.0
    fps: int = 30
    n_frames: int = 12
    width_px: int = 512


SCENES = (
    Scene("walk", MAN, Outfit("checks", "plain", long_sleeves=True), 80, 4.2, 1.3, 0.0, 8),
    Scene("run", WOMAN, Outfit("plain", "plain", shorts=True), -70, 4.5, 1.1, -2.0, -8),
    Scene("squat", HEAVY_MAN, Outfit("stripes", "plain"), 40, 3.3, 1.2, 0.3, -2),
    Scene("jump", THIN_MAN, Outfit("print", "plain", shorts=True), -50, 5.2, 0.8, 0.0, -6),
    Scene("kick", MAN, Outfit("plain", "plain", long_sleeves=True), 60, 4.0, 1.4, -0.5, 3),
    Scene("boxing", THIN_MAN, Outfit("plain", "print", shorts=True), -35, 3.5, 1.6, 0.6, -4),
    Scene("dance", WOMAN, Outfit("print", "stripes"), 20, 3.8, 1.0, 0.0, 5),
    Scene("wave", HEAVY_WOMAN, Outfit("checks", "plain"), -10, 3.1, 1.4, 0.15, 0),
    Scene("jacks", WOMAN, Outfit("stripes", "plain"), 10, 7.5, 2.6, 0.4, 0, fps=15),
    Scene("turn", HEAVY_MAN, Outfit("plain", "checks"), 140, 6.0, 2.0, 0.0, 4, fps=10),
)

# Long scenes for finetunings, which need many frame pairs. The frames are small, so that a CPU can
# train on them.
_long = partial(Scene, n_frames=81, width_px=256)
LONG_SCENES = (
    _long("sparring", THIN_MAN, Outfit("print", "plain", shorts=True), -30, 4.0, 1.4, 0.1, fps=15),
    _long("chores", WOMAN, Outfit("stripes", "plain"), 40, 3.8, 1.5, fps=10),
    _long("lunges", HEAVY_MAN, Outfit("plain", "plain"), 15, 3.9, 1.1, 0.0, 1, fps=10),
    _long("whirl", WOMAN, Outfit("checks", "print", long_sleeves=True), 0, 4.4, 1.2, -0.2, 3),
)
ALL_SCENES = SCENES + LONG_SCENES
