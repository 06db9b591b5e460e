"""Make flat, moving layers with random textures, and composite them into a pair of images.

`render_pairs` uses these layers as backgrounds and objects around a rendered person, for the
training of the fusion network. The unnamed numbers in this module are the ranges of random choices.
Lengths are in pixels, and colours are RGB from 0 to 1.
"""

from typing import NamedTuple

import cv2
import numpy as np
from jaxtyping import Float, UInt8
from numpy.random import Generator

from flowpose.geometry.warping import pixel_grid, warp
from flowpose.guided.adaptation.candidates import find_nearest, take_pixels

SIZE_PX = 320, 384
GRID = pixel_grid(SIZE_PX[::-1])
MAX_BLUR_SAMPLES = 9


class Layer(NamedTuple):
    """One layer of a synthetic image pair, such as the background, an object or a person.

    Attributes:
        rgba: The layer in both frames, as RGB premultiplied by the opacity, and the opacity.
        flows: The layer's forward flow in the first frame and its backward flow in the second, in
            pixels.
    """

    rgba: Float[np.ndarray, "2 H W 4"]
    flows: Float[np.ndarray, "2 H W 2"]


def log_uniform(rng: Generator, low: float, high: float) -> float:
    """Sample a number between `low` and `high` whose logarithm is uniformly distributed."""
    return float(np.exp(rng.uniform(np.log(low), np.log(high))))


def draw_noise(rng: Generator, cell_px: float, channels: int = 1) -> Float[np.ndarray, "H W C"]:
    """Sample an image of smooth noise, with a standard deviation of about 1.

    Args:
        rng: The random generator for the noise.
        cell_px: The approximate distance between independent values, which are interpolated.
        channels: The number C of independent channels.
    """
    columns, rows = (2 + int(side / cell_px) for side in SIZE_PX)
    noise = rng.standard_normal((rows, columns, channels), np.float32)
    return np.atleast_3d(cv2.resize(noise, SIZE_PX, interpolation=cv2.INTER_CUBIC))


def draw_texture(rng: Generator, contrast: float, person: Layer) -> Float[np.ndarray, "H W 3"]:
    """Paint a random texture of overlapping rectangles, lines and ellipses, with grain.

    In 40 % of the cases, the base colour is taken from the person, so that colour alone does not
    reveal the person's outline.

    Args:
        rng: The random generator for all choices.
        contrast: The strength of the pattern. 0 gives a plain surface, and 1 is typical.
        person: The rendered person, whose colours may be reused.

    Returns:
        The RGB image, with values from 0 to 1.
    """
    base = rng.uniform(0.1, 0.85) * (1 + rng.normal(0, 0.15, 3))
    if rng.random() < 0.4:
        rgba = person.rgba[0, ::4, ::4]
        base = rng.choice(rgba[rgba[..., 3] == 1])[:3] * rng.uniform(0.8, 1.8)
    texture = np.full((*SIZE_PX[::-1], 3), base, np.float32)
    radii = [log_uniform(rng, 2, 80) for _ in range(int(log_uniform(rng, 30, 900)))]
    for radius in sorted(radii, reverse=True):
        colour = (base + contrast * (base + 0.2) * rng.normal(rng.normal(0, 0.45), 0.1, 3)).tolist()
        centre, half = rng.integers(SIZE_PX), (radius * rng.uniform(0.1, 1.5, 2)).astype(int)
        corners = (centre - half).tolist(), (centre + half).tolist()
        match rng.integers(3):
            case 0:
                cv2.rectangle(texture, *corners, colour, -1)
            case 1:
                cv2.line(texture, *corners, colour, int(rng.integers(1, 5)))
            case 2:
                ellipse = centre.tolist(), (2 * half).tolist(), rng.uniform(0, 180)
                cv2.ellipse(texture, ellipse, colour, -1)
    grain = sum(rng.random() * draw_noise(rng, cell_px) for cell_px in (2.5, 6, 16, 60))
    texture *= 1 + contrast * log_uniform(rng, 0.03, 0.4) * grain
    return cv2.GaussianBlur(texture.clip(0, 1), (0, 0), log_uniform(rng, 0.6, 1.8))


def draw_outline(rng: Generator, centre: Float[np.ndarray, "2"]) -> Float[np.ndarray, "H W"]:
    """Paint the mask of a randomly shaped object: a stick or a polygon.

    Args:
        rng: The random generator for the shape.
        centre: The position of the object as x and y, in pixels.

    Returns:
        The opacity from 0 to 1, with slightly blurred edges.
    """
    mask = np.zeros(SIZE_PX[::-1], np.uint8)
    if rng.random() < 0.4:
        ends = centre + rng.normal(0, 90, 2) * [[1], [-rng.random()]]
        cv2.line(mask, *ends.astype(int).tolist(), 255, int(log_uniform(rng, 2, 25)))
    else:
        angles = np.sort(rng.uniform(0, 2 * np.pi, rng.integers(4, 20)))
        radii = log_uniform(rng, 10, 150) * rng.uniform(0.6, 1, (len(angles), 1))
        corners = centre + radii * np.c_[np.cos(angles), np.sin(angles)]
        cv2.fillPoly(mask, [corners.astype(np.int32)], 255)
    return cv2.GaussianBlur(mask / np.float32(255), (0, 0), 0.6)


def draw_motion(
    rng: Generator, speed_px: float, centre: Float[np.ndarray, "2"]
) -> Float[np.ndarray, "H W 2"]:
    """Sample a smooth flow field that rotates, scales, shears and bends the image about a point.

    Args:
        rng: The random generator for the motion.
        speed_px: The strength of the motion: about the displacement at 300 pixels from the centre.
        centre: The point that stays in place apart from the bending, as x and y in pixels.

    Returns:
        The flow in pixels.
    """
    scale, angle = rng.normal(0, [speed_px / 600, speed_px / 300])
    matrix = np.array([[scale, -angle], [angle, scale]]) + rng.normal(0, speed_px / 1000, (2, 2))
    bending = 0.2 * speed_px * rng.random() ** 3 * draw_noise(rng, 150, 2)
    return cv2.transform(GRID, np.c_[matrix, -matrix @ centre]) + bending


def move_texture(
    texture: Float[np.ndarray, "H W 3"],
    opacity: Float[np.ndarray, "H W"],
    flow: Float[np.ndarray, "H W 2"],
) -> Layer:
    """Make a moving layer from a texture and a flow, by warping the second frame to get the first.

    Args:
        texture: The RGB colours of the layer in the second frame.
        opacity: The opacity in the second frame, from 0 to 1.
        flow: A smooth flow from the first frame to the second, in pixels.

    Returns:
        The layer in both frames. Its backward flow is approximated by the negated forward flow.
    """
    second = cv2.merge([*(opacity * channel for channel in cv2.split(texture)), opacity])
    first = cv2.remap(second, GRID + flow, None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT)
    # The backward flow is only used for the motion blur, so it need not be exact.
    return Layer(np.array([first, second]), np.array([flow, -flow]))


def extend_flow(flow: Float[np.ndarray, "H W 2"], mask: np.ndarray) -> Float[np.ndarray, "H W 2"]:
    """Extend a flow from a mask to the whole image, by copying the nearest pixel of the mask.

    Motion blur reaches beyond a layer's outline, so it needs a flow there, too.

    Args:
        flow: The flow in pixels, which is valid only inside the mask.
        mask: The pixels that the layer covers, shape (H, W).
    """
    return take_pixels(flow, find_nearest(mask)[1])


def cast_shadow(rng: Generator, layer: Layer, background: Layer) -> None:
    """Darken the background in place with a sheared, blurred shadow of another layer.

    The shadow moves with that layer, but the true flow stays that of the background.

    Args:
        rng: The random generator for the shadow's position, softness and strength.
        layer: The layer that casts the shadow.
        background: The layer whose colours are changed in both frames.
    """
    shear = rng.normal(0, 0.5)
    shift = rng.normal([-shear * 0.8 * SIZE_PX[1], 0], 20)
    matrix, softness = np.c_[[1, 0], [shear, 1], shift], log_uniform(rng, 1, 10)
    strength = rng.uniform(0.1, 0.5)
    for rgba, lit in zip(layer.rgba, background.rgba, strict=True):
        shadow = cv2.GaussianBlur(cv2.warpAffine(rgba[..., 3], matrix, SIZE_PX), (0, 0), softness)
        lit[..., :3] *= 1 - strength * shadow[..., None]


def film(rng: Generator, layers: list[Layer]) -> UInt8[np.ndarray, "2 H W 3"]:
    """Composite layers into a pair of images, with the flaws of a real camera.

    The flaws are motion blur, defocus, haze, a wrong brightness and tint, flicker, sensor noise and
    JPEG compression.

    Args:
        rng: The random generator for the strength of each flaw.
        layers: The layers from back to front.

    Returns:
        The two RGB images.
    """
    exposure = log_uniform(rng, 0.05, 0.7)  # in frames
    gain = log_uniform(rng, 0.15, 0.7) if rng.random() < 0.2 else rng.uniform(0.8, 1.2)
    tint = (255 * gain * (1 + rng.normal(0, 0.1, 3))).astype(np.float32)
    haze, flicker = 0.5 * rng.random() ** 4, 0.08 * rng.random() ** 3
    defocus, noise = log_uniform(rng, 0.3, 1.6), 3 * rng.random() ** 3
    quality = [cv2.IMWRITE_JPEG_QUALITY, min(int(rng.integers(60, 140)), 100)]
    images = []
    for t in range(2):
        image = np.zeros_like(layers[0].rgba[t])
        for layer in layers:
            rgba = _blur(layer.rgba[t], exposure * layer.flows[t])
            image = rgba + cv2.merge([1 - rgba[..., 3]] * 4) * image
        image = cv2.GaussianBlur(cv2.cvtColor(image, cv2.COLOR_RGBA2RGB), (0, 0), defocus)
        image = tint * (image + haze * (0.5 - image)) * (1 + flicker * draw_noise(rng, 60))
        image += noise * rng.standard_normal(image.shape, np.float32)
        _, jpeg = cv2.imencode(".jpg", image.clip(0, 255).astype(np.uint8), quality)
        images.append(cv2.imdecode(jpeg, cv2.IMREAD_COLOR))
    return np.array(images)


def _blur(rgba: np.ndarray, motion: np.ndarray) -> np.ndarray:
    """Apply motion blur to an image, given each pixel's displacement during the exposure."""
    n_samples = min(int(np.abs(motion).max() / 1.5) + 1, MAX_BLUR_SAMPLES)
    if n_samples == 1:
        return rgba
    motion = cv2.blur(motion, (5, 5))
    times = ((k + 0.5) / n_samples - 0.5 for k in range(n_samples))
    return sum(warp(rgba, time * motion) for time in times) / n_samples
