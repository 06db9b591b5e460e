"""Colours and names in all pictures.

Lines have the palette of Okabe and Ito, for people with any colour vision. Flow has Middlebury's
colour wheel (Baker et al., A Database and Evaluation Methodology for Optical Flow, IJCV 2011).
"""

from collections.abc import Iterable

import cv2
import numpy as np
from jaxtyping import UInt8

from flowpose.arrays import Flow, Pixels, RgbImage

BLACK, GREEN, BLUE, SKY_BLUE = "#000000", "#009E73", "#0072B2", "#56B4E9"
VERMILION, ORANGE, WHITE = "#D55E00", "#E69F00", "#FFFFFF"
SIDE_COLOURS = {"right": VERMILION, "left": BLUE}
# In drawing order. Lines that are drawn first are wider, so that they are visible below others.
COLOURS = {"truth": BLACK, "pose": GREEN, "before": VERMILION, "after": BLUE}
WIDTHS = {"truth": 4.5, "pose": 4.5, "before": 3, "after": 1.8}

# The pure colours, and their positions on the wheel's 55 steps.
_PURE = np.array([(1, 0, 0), (1, 1, 0), (0, 1, 0), (0, 1, 1), (0, 0, 1), (1, 0, 1), (1, 0, 0)])
_STEPS = (0, 15, 21, 25, 36, 49, 55)
# Bins of the speeds of moving pixels, px, in steps of 2 %.
_SPEEDS = np.geomspace(0.5, 1e4, 500)


def rgb(colour: str) -> tuple[int, ...]:
    """RGB of a colour, 0 to 255."""
    return tuple(bytes.fromhex(colour[1:]))


def draw_lines(picture: RgbImage, lines: Pixels, colour: str, width: float) -> None:
    """Draw lines (n, 2 ends, xy) or dots (n, 1, xy). Unknown and very far ones are left out."""
    # OpenCV takes coordinates of 32 bits, here in units of 1 / 2^4 px.
    for ends in (2**4 * lines[(np.abs(lines) < 1e6).all((1, 2))]).round().astype(int).tolist():
        cv2.line(picture, ends[0], ends[-1], rgb(colour), max(1, round(width)), cv2.LINE_AA, 4)


def label(who: str, cycles: int) -> str:
    """The name of one of COLOURS in a legend."""
    after = f"after {cycles} cycle" + ("s" if cycles > 1 else "")
    return {"after": after, "pose": "pose's motion"}.get(who, who)


def joint_name(joint: str) -> str:
    """A joint in words, such as "left knee"."""
    return joint.replace("l_", "left ").replace("r_", "right ")


def wheel_colours(flow: Pixels) -> UInt8[np.ndarray, "*n 3"]:
    """RGB of flow relative to the rim: the hue is its direction, the saturation its speed."""
    speed, angle = np.hypot(flow[..., 0], flow[..., 1]), np.arctan2(-flow[..., 1], -flow[..., 0])
    # Red is to the right. As in the original, the last step is not joined to the first.
    step = (angle / np.pi + 1) / 2 * (_STEPS[-1] - 1)
    hues = (np.interp(step, _STEPS, channel).astype(np.float32) for channel in _PURE.T)
    # Motion beyond the rim is darker.
    channels = [np.where(speed <= 1, 1 - speed * (1 - hue), 0.75 * hue) for hue in hues]
    return np.stack([np.round(255 * of).astype(np.uint8) for of in channels], -1)


def wheel(side: int) -> RgbImage:
    """The colour wheel on white."""
    places = np.dstack(np.meshgrid(*2 * [np.linspace(-1, 1, side)]))
    return wheel_colours(places * (np.linalg.norm(places, axis=-1, keepdims=True) <= 1))


def rim_of(fields: Iterable[Flow]) -> float:
    """A speed that 2 % of the moving pixels exceed, px. It reads one field at a time."""
    counts = np.zeros(len(_SPEEDS), int)
    for field in fields:
        counts[1:] += np.histogram(np.hypot(*field[::4, ::4].T), _SPEEDS)[0]
    return float(_SPEEDS[np.searchsorted(np.cumsum(counts), 0.98 * counts.sum())])
