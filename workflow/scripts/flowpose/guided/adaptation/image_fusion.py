"""Estimate the optical flow of a whole image by fusing several classical flow estimates.

DIS, block matching and other simple methods each give a candidate flow. A small neural network
weights the candidates at each pixel, from coarse to fine. This step needs no pose. A later step
uses the poses to improve the flow around each person.
"""

import cv2
import numpy as np

from flowpose.arrays import Flow, Frame
from flowpose.geometry.inverse_search import search_flow
from flowpose.geometry.vectors import norm
from flowpose.geometry.warping import photometric_error
from flowpose.guided.adaptation.candidates import (
    find_nearest,
    fit_camera_motion,
    invert_flow,
    match_blocks,
    resize_flow,
    search_near,
    take_pixels,
)
from flowpose.guided.adaptation.features import ImagePair, classify_colours, stretch_contrast
from flowpose.guided.adaptation.fusion import Chooser, Proposals, SmallFlow, run_round

# The sides of the half-size images are rounded to multiples of this step, and have this minimum.
_SIDE_STEP_PX, _MIN_SIDE_PX = 8, 64
# A pixel moves if its flow differs from the camera's by more than this, in px of its round.
_MIN_MOTION_PX = 0.4
# Near an object's outline, its flow is mixed with the background's. This kernel erodes that zone.
_OUTLINE_KERNEL = np.ones((5, 5), np.uint8)
# The preview fully accepts a motion that lowers the mean error in a window by so many grey levels.
_GAIN_WINDOW_PX, _CLEAR_GAIN = (15, 15), 0.5
# The camera counts as static if its mean flow is below this.
_MAX_RESTING_PX = 0.2


def fuse_image(images: tuple[Frame, Frame], choose: Chooser) -> Flow:
    """Estimate the optical flow of two frames, combining several classical estimates by a network.

    DIS, block matching and a fit of the camera's motion each give a candidate flow. A small neural
    network weights the candidates at each pixel, first at 1/8 and then at 1/4 of the image size.

    Args:
        images: The two RGB frames, each of any shape (H, W, 3).
        choose: The network that weights the candidate flows, usually a `FusionNetwork`.

    Returns:
        The flow from the first frame to the second in pixels, shape (H, W, 2).
    """
    shape = images[0].shape[:2]
    size = [max(_SIDE_STEP_PX * round(n / 2 / _SIDE_STEP_PX), _MIN_SIDE_PX) for n in shape[::-1]]
    halved = stretch_contrast((cv2.resize(images[0], size), cv2.resize(images[1], size)))
    quarter = ImagePair(halved)
    eighth = ImagePair(quarter.colour)
    forward = resize_flow(search_flow(*images), quarter.shape)
    # The backward flow fails in other places than the forward flow, so it is a useful candidate.
    backward = resize_flow(search_flow(quarter.colour[1], quarter.colour[0]), eighth.shape)
    inverted = invert_flow(backward, np.zeros(eighth.shape, bool))
    matched = search_near(quarter.grey, match_blocks(eighth, forward))

    flow = forward
    for level in eighth, quarter:
        flow = resize_flow(flow, level.shape)
        proposals, background = _propose(level, flow, forward, matched)
        estimates = [inverted, background]
        flow = run_round(level, flow, estimates, "image", level is eighth, proposals, choose)
    return resize_flow(flow, shape)


def preview_image(images: tuple[Frame, Frame], choose: Chooser) -> Flow:
    """Estimate the optical flow of two frames quickly, well enough for display.

    The flow is first computed by DIS. What follows depends on the camera:

    * If the camera moves, the result comes from the slower function `fuse_image`, which improves
      the flow with a small neural network.
    * If the camera is nearly static, the DIS flow is only cleaned of spurious motion, such as on
      blank walls. It is replaced by the flow of the camera's motion, except where it explains the
      images better.

    Args:
        images: The two RGB frames, each of shape (H, W, 3).
        choose: The neural network that `fuse_image` needs. It is used only if the camera moves.

    Returns:
        The flow from the first frame to the second in pixels, shape (H, W, 2).
    """
    flow = search_flow(*images)
    # The middle mostly shows a person.
    height, width = flow.shape[:2]
    is_outer = np.ones((height, width), bool)
    is_outer[height // 5 : -height // 5, width // 5 : -width // 5] = False
    grey = cv2.cvtColor(images[0], cv2.COLOR_RGB2GRAY)
    camera = fit_camera_motion(grey, flow, is_outer, np.zeros_like(flow))
    if norm(camera[::8, ::8]).mean() > _MAX_RESTING_PX:
        return fuse_image(images, choose)
    # Warping smooths noise, which would count as a gain. So the images are smoothed first.
    first, second = (cv2.GaussianBlur(image, (5, 5), 0) for image in images)
    gain = photometric_error(first, second, camera) - photometric_error(first, second, flow)
    weight = (cv2.blur(gain, _GAIN_WINDOW_PX) / _CLEAR_GAIN).clip(0, 1)
    return np.asarray(camera + weight[..., None] ** 2 * (flow - camera))


def _propose(
    images: ImagePair, flow: Flow, initial: SmallFlow, matched: SmallFlow
) -> tuple[Proposals, Flow]:
    """Build alternative flow fields for an image, among which a network then chooses per pixel.

    The image is split into foreground and background. The foreground is whatever moves differently
    from the camera. The alternatives include the flow of the nearest foreground pixel, a smoothed
    flow, the flow caused by the camera, and zero flow.

    Returns:
        A pair. The first item is the network's input: the alternative flows, and some feature maps.
        The second is the flow of the background alone, in which foreground pixels are filled in
        from the nearest background pixel.
    """
    still = np.zeros_like(flow)
    camera = fit_camera_motion(images.grey[0], flow, np.ones(images.shape, bool), still)
    moves = (norm(flow - camera) > _MIN_MOTION_PX).astype(np.uint8)
    things, background = (cv2.erode(mask, _OUTLINE_KERNEL) > 0 for mask in (moves, 1 - moves))
    distance_px, nearest_thing = find_nearest(things)
    of_thing = take_pixels(flow, nearest_thing) if things.any() else flow
    of_background = camera + take_pixels(flow - camera, find_nearest(background)[1])
    smooth = cv2.blur(flow - camera, (9, 9)) + camera
    proposals = Proposals(
        flows=[initial, of_thing, smooth, matched, camera, still],
        maps=[
            np.sqrt(distance_px.clip(0, 16) / 4),
            2 * classify_colours(images.colour[0], things, background),
        ],
        disagreement=2 * float(moves.mean()),
    )
    return proposals, of_background
