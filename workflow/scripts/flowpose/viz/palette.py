"""The colours and the basic drawing functions that all figures, videos and pages share.

Lines use the palette of Okabe and Ito, which people with colour blindness can tell apart. Optical
flow uses the Middlebury colour wheel (Baker et al., A Database and Evaluation Methodology for
Optical Flow, IJCV 2011).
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
# The colours of the ground truth, the initial estimate and a method's result, in drawing order.
# They are the same in all figures.
COLOURS = {"truth": BLACK, "before": VERMILION, "after": BLUE}
# The colours of the right and the left side of a body, and of its middle.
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
    """Convert a colour "#RRGGBB" to a tuple of red, green and blue values from 0 to 255."""
    return tuple(bytes.fromhex(colour[1:]))


def encode_png(image: RgbImage) -> bytes:
    """Encode an RGB image of shape (H, W, 3) as the bytes of a PNG file."""
    return cv2.imencode(".png", cv2.cvtColor(image, cv2.COLOR_RGB2BGR))[1].tobytes()


def get_person_colour(number: int) -> str:
    """Return the "#RRGGBB" colour of the person with this number (from 1); five colours repeat."""
    return _PERSON_COLOURS[(number - 1) % len(_PERSON_COLOURS)]


def draw_lines(image: RgbImage, lines: Pixels, colour: str, width: float) -> None:
    """Draw anti-aliased line segments or dots onto an image, in place.

    Items with NaN or extremely large coordinates are skipped.

    Args:
        image: The RGB image to draw on.
        lines: The (x, y) end points of the segments in pixels, shape (n, 2, 2); or the centres of
            dots, shape (n, 1, 2).
        colour: The colour as "#RRGGBB".
        width: The width of a line or the diameter of a dot, in pixels.
    """
    drawable = lines[(np.abs(lines) < _MAX_COORDINATE_PX).all((1, 2))]
    rgb, thickness = to_rgb(colour), max(1, round(width))
    for ends in (2**_SUBPIXEL_BITS * drawable).round().astype(int).tolist():
        cv2.line(image, ends[0], ends[-1], rgb, thickness, cv2.LINE_AA, _SUBPIXEL_BITS)


def measure_label(text: str, text_px: int) -> Size:
    """Measure the box that `draw_label` needs around a text.

    Args:
        text: One line of text.
        text_px: The font size in pixels.

    Returns:
        The width and height of the box in pixels, including its padding.
    """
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
    """Draw a text in a filled box onto an image, in place.

    Args:
        image: The RGB image to draw on.
        text: One line of text. It is white, or black on an orange box.
        corner: The (x, y) position of the box's top left corner in pixels. The box is moved if it
            would reach outside the image.
        text_px: The font size in pixels.
        colour: The colour of the box as "#RRGGBB".
        size: The width and height of the box in pixels. By default, the box fits the text.
    """
    font, size = (cv2.FontFace("sans"), text_px, _BOLD), size or measure_label(text, text_px)
    x, y = np.clip(corner, 0, np.subtract(image.shape[1::-1], size).clip(0)).astype(int).tolist()
    image[y : y + size[1], x : x + size[0]] = to_rgb(colour)
    ink = to_rgb(BLACK if colour == ORANGE else WHITE)
    cv2.putText(image, text, (x + text_px // 4, y + round(1.1 * text_px)), ink, *font)


def format_joint(joint: str) -> str:
    """Spell out a joint's name for display, such as "left knee" for "l_knee"."""
    return joint.replace("l_", "left ").replace("r_", "right ")


def flow_to_rgb(flow: Pixels) -> UInt8[np.ndarray, "*n 3"]:
    """Colour-code optical flow with the Middlebury colour wheel.

    The hue shows the direction, and the saturation the magnitude. No motion is white, and motion to
    the right is red.

    Args:
        flow: Normalised flow vectors, shape (..., 2). The length 1 gets the full saturation, and
            longer vectors are darkened.

    Returns:
        The RGB colours as uint8, shape (..., 3).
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
    """Render the legend of the flow colours: a colour wheel on a white square of `side` pixels."""
    axis = np.linspace(-1, 1, side)
    flow = np.dstack(np.meshgrid(axis, axis))
    is_inside = np.linalg.norm(flow, axis=-1, keepdims=True) <= 1
    return flow_to_rgb(np.where(is_inside, flow, 0))


def estimate_max_magnitude(flows: Iterable[Flow]) -> float:
    """Choose the flow magnitude to draw with full saturation, as one colour scale for many flows.

    Args:
        flows: The flow fields in pixels, each of shape (H, W, 2). They are read one at a time.

    Returns:
        Approximately the 98th percentile of the magnitude in pixels, among the pixels that move by
        at least 0.5 px. The result is at least 0.5.
    """
    counts = np.zeros(len(_MAGNITUDE_BINS_PX), int)
    for flow in flows:
        # Every fourth row and column is enough for a histogram.
        counts[1:] += np.histogram(np.hypot(*flow[::4, ::4].T), _MAGNITUDE_BINS_PX)[0]
    quantile_bin = np.searchsorted(np.cumsum(counts), _MAGNITUDE_QUANTILE * counts.sum())
    return float(_MAGNITUDE_BINS_PX[quantile_bin])
