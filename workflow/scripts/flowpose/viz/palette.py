"""The colours, lines and labels that all figures, videos and pages share.

Lines have the palette of Okabe and Ito, for people with any colour vision. Flow has Middlebury's
colour wheel (Baker et al., A Database and Evaluation Methodology for Optical Flow, IJCV 2011).
"""

from collections.abc import Iterable, Sequence

import cv2
import numpy as np
from jaxtyping import UInt8

from flowpose.arrays import Flow, Pixels, RgbImage, Size

BLACK = "#000000"
BLUE = "#0072B2"
GREEN = "#009E73"
GREY = "#808080"
ORANGE = "#E69F00"
PURPLE = "#CC79A7"
VERMILION = "#D55E00"
WHITE = "#FFFFFF"
# A colour has the same meaning everywhere. These are the series that are compared, in drawing
# order.
COLOURS = {"truth": BLACK, "before": VERMILION, "after": BLUE}
# The sides of everybody's body, and its middle.
SIDE_COLOURS = {"right": BLUE, "left": ORANGE, "": GREEN}
# The people of a video get these colours in turn.
_PERSON_COLOURS = (BLUE, GREEN, PURPLE, ORANGE, "#56B4E9")

# The pure hues of the colour wheel, and their positions among its 55 steps.
_HUES = np.array([(1, 0, 0), (1, 1, 0), (0, 1, 0), (0, 1, 1), (0, 0, 1), (1, 0, 1), (1, 0, 0)])
_HUE_POSITIONS = (0, 15, 21, 25, 36, 49, 55)
# Flow beyond the largest magnitude of the wheel is darkened by this factor, as in the original.
_OVERFLOW_BRIGHTNESS = 0.75
# The histogram of flow magnitudes has steps of 2 %. Pixels below its first bin count as static.
_MAGNITUDE_BINS_PX = np.geomspace(0.5, 1e4, 500)
# The wheel covers this fraction of the moving pixels, so that outliers do not make it pale.
_MAGNITUDE_QUANTILE = 0.98
# OpenCV draws at fixed-point coordinates with this many fractional bits.
_SUBPIXEL_BITS = 4
# Larger coordinates could overflow its 32 bits.
_MAX_COORDINATE_PX = 1e6
_BOLD = 600


def to_rgb(colour: str) -> tuple[int, ...]:
    """Convert "#RRGGBB" to red, green and blue from 0 to 255, for OpenCV."""
    return tuple(bytes.fromhex(colour[1:]))


def encode_png(image: RgbImage) -> bytes:
    """Return the content of a PNG file."""
    return cv2.imencode(".png", cv2.cvtColor(image, cv2.COLOR_RGB2BGR))[1].tobytes()


def get_person_colour(number: int) -> str:
    """Get the colour of a person's number, from 1."""
    return _PERSON_COLOURS[(number - 1) % len(_PERSON_COLOURS)]


def draw_lines(image: RgbImage, lines: Pixels, colour: str, width: float) -> None:
    """Draw anti-aliased lines or dots in place. Those with NaN or huge coordinates are skipped.

    Args:
        lines: The ends of lines in px, shape (n, 2, 2); or dots, shape (n, 1, 2).
        colour: "#RRGGBB".
        width: The width of a line or the diameter of a dot, px.
    """
    drawable = lines[(np.abs(lines) < _MAX_COORDINATE_PX).all((1, 2))]
    rgb, thickness = to_rgb(colour), max(1, round(width))
    for ends in (2**_SUBPIXEL_BITS * drawable).round().astype(int).tolist():
        cv2.line(image, ends[0], ends[-1], rgb, thickness, cv2.LINE_AA, _SUBPIXEL_BITS)


def measure_label(text: str, text_px: int) -> Size:
    """Measure the width and the height of the box that `draw_label` needs for a text, px."""
    width = cv2.getTextSize((0, 0), text, (0, 0), cv2.FontFace("sans"), text_px, _BOLD)[2]
    return width + text_px // 2, round(1.5 * text_px)


def draw_label(
    image: RgbImage,
    text: str,
    corner: Sequence[float] | Pixels,
    text_px: int,
    colour: str = BLACK,
    size: Size | None = None,
) -> None:
    """Write a text into a coloured box, which stays in the image.

    Args:
        corner: The upper left corner of the box, px.
        size: The size of the box, px. By default, the box fits the text.
    """
    font, size = (cv2.FontFace("sans"), text_px, _BOLD), size or measure_label(text, text_px)
    x, y = np.clip(corner, 0, np.subtract(image.shape[1::-1], size).clip(0)).astype(int).tolist()
    image[y : y + size[1], x : x + size[0]] = to_rgb(colour)
    ink = to_rgb(BLACK if colour == ORANGE else WHITE)
    cv2.putText(image, text, (x + text_px // 4, y + round(1.1 * text_px)), ink, *font)


def format_joint(joint: str) -> str:
    """Name a joint for readers, such as "left knee" for "l_knee"."""
    return joint.replace("l_", "left ").replace("r_", "right ")


def flow_to_rgb(flow: Pixels) -> UInt8[np.ndarray, "*n 3"]:
    """Colour a flow: the hue shows its direction, and the saturation its magnitude.

    Args:
        flow: Shape (..., 2), divided by the magnitude that gets the full saturation.

    Returns:
        The colours, shape (..., 3). Motion to the right is red.
    """
    magnitude = np.hypot(flow[..., 0], flow[..., 1])
    angle = np.arctan2(-flow[..., 1], -flow[..., 0])
    # As in the original, the last step is not joined to the first.
    position = (angle / np.pi + 1) / 2 * (_HUE_POSITIONS[-1] - 1)
    channels = []
    for hue_channel in _HUES.T:
        hue = np.interp(position, _HUE_POSITIONS, hue_channel).astype(np.float32)
        channel = np.where(magnitude <= 1, 1 - magnitude * (1 - hue), _OVERFLOW_BRIGHTNESS * hue)
        channels.append(np.round(255 * channel).astype(np.uint8))
    return np.stack(channels, -1)


def render_colour_wheel(side: int) -> RgbImage:
    """Render the legend of `flow_to_rgb`: the colour wheel on a white square of `side` px."""
    axis = np.linspace(-1, 1, side)
    flow = np.dstack(np.meshgrid(axis, axis))
    is_inside = np.linalg.norm(flow, axis=-1, keepdims=True) <= 1
    return flow_to_rgb(np.where(is_inside, flow, 0))


def estimate_max_magnitude(flows: Iterable[Flow]) -> float:
    """Choose one colour scale for many flows, which are read one at a time.

    The result is the magnitude in px that 2 % of the moving pixels exceed.
    """
    counts = np.zeros(len(_MAGNITUDE_BINS_PX), int)
    for flow in flows:
        # Every fourth row and column is enough for a histogram.
        counts[1:] += np.histogram(np.hypot(*flow[::4, ::4].T), _MAGNITUDE_BINS_PX)[0]
    quantile_bin = np.searchsorted(np.cumsum(counts), _MAGNITUDE_QUANTILE * counts.sum())
    return float(_MAGNITUDE_BINS_PX[quantile_bin])
