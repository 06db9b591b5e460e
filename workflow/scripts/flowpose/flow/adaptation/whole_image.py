"""Joining the flows of one or several people into a flow of the video's whole image."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from itertools import pairwise

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Flow, Flows, Frame
from flowpose.flow.adaptation.crops import convert_flow, convert_image
from flowpose.flow.adaptation.limbs import Body
from flowpose.flow.dis import search_flow
from flowpose.geometry.frames import CropTransform, FramesHeader, join_headers
from flowpose.storage.flow_file import open_flows
from flowpose.storage.frames_file import read_header
from flowpose.storage.pose_file import read_pose
from flowpose.types.pose import Pose

# A frame's flow fades in over this distance from its border. It is unreliable there, because
# pixels that leave the frame have no match.
_FADE_PX = 8
# The whole image has at most this many times the area of a frame, even for a distant person.
_MAX_AREA_RATIO = 16
# A real limb is about this much thicker than a drawn one, and hides whoever is behind it.
_LIMB_MARGIN_M = 0.04

_Map = Float[np.ndarray, "H W"]


@dataclass(frozen=True)
class PersonFlow:
    """The flow of one sequence.

    Attributes:
        versions: Its T-1 flows in px of the frames. There may be several, such as before and after.
        pose: The person in px of the frames. It decides whose flow a pixel gets.
    """

    header: FramesHeader
    versions: Sequence[Flows]
    pose: Pose


@contextmanager
def open_person_flows(
    estimates: Sequence[File], poses: Sequence[File], *versions: Sequence[File]
) -> Iterator[list[PersonFlow]]:
    """Open the flows of some sequences. Each argument has a file for each sequence.

    Args:
        estimates: pose_0.h5, which has the header of the frames.
        poses: The last pose_k.h5.
        *versions: flow_k.h5. A version that is the same file as an earlier one is left out.

    Raises:
        InputError: A file is missing or damaged.
    """
    with ExitStack() as stack:
        people = []
        for estimate, pose, *files in zip(estimates, poses, *versions, strict=True):
            flows = [stack.enter_context(open_flows(file)) for file in dict.fromkeys(files)]
            people.append(PersonFlow(read_header(estimate), flows, read_pose(pose)))
        yield people


def show_whole_image(headers: Sequence[FramesHeader]) -> FramesHeader:
    """Widen the frames of some sequences to the whole image of their video.

    The result has the median scale of the most magnified sequence, up to a limit on its area.

    Raises:
        InputError: The frames of the sequences do not fit together.
    """
    finest = max(headers, key=lambda header: np.median(header.scales))
    size = np.median(finest.scales, axis=0) * finest.video.size
    size *= min(1, np.sqrt(_MAX_AREA_RATIO * np.prod(finest.crop.size) / size.prod()))
    x_scale, y_scale = (np.rint(size) / finest.video.size).tolist()
    crop = CropTransform((0, 0, *finest.video.size), (x_scale, y_scale))
    return replace(join_headers(headers), crop=crop)


class FlowMerger:
    """Pastes the flows of people into the whole image. Each pixel gets the nearest person's.

    Args:
        whole: The transform from px of the video to px of the result.
    """

    def __init__(self, people: Sequence[PersonFlow], whole: CropTransform) -> None:
        self._people, self._whole = people, whole
        self._bodies = [Body(person.pose) for person in people]

    def merge(self, frame: int, background: Flow) -> list[Flow]:
        """Make each version of the flow that begins at a frame of the video.

        Args:
            background: The flow to use outside the people's crops, in px of the result.
        """
        present = [
            (person, body, person.header.frame_range.index(frame))
            for person, body in zip(self._people, self._bodies, strict=True)
            if frame in person.header.frame_range[:-1]
        ]
        # The person in front comes last, and so wins where two bodies overlap.
        present.sort(key=lambda item: -np.linalg.norm(item[0].pose.root_translation[item[2]]))
        merged = [background] * len(self._people[0].versions)
        nearest_m = np.full(background.shape[:2], np.inf, np.float32)
        for person, body, t in present:
            crops = person.header.crop.at(t), person.header.crop.at(t + 1)
            weight = self._fade_in(crops[0])
            if len(present) > 1:
                distance_m = self._measure_distance(body, t, crops[0])
                weight *= distance_m <= nearest_m
                nearest_m = np.where(weight == 1, distance_m, nearest_m)
            for k, flows in enumerate(person.versions):
                inner = convert_flow(flows[t], crops, (self._whole, self._whole))
                merged[k] = merged[k] + cv2.merge([weight, weight]) * (inner - merged[k])
        return merged

    def _fade_in(self, crop: CropTransform) -> _Map:
        """The weight of a frame: 0 outside it, and 1 from a little inside it."""
        ones = np.ones(crop.size[::-1], np.float32)
        is_inside = convert_image(ones, crop, self._whole, repeat_border=False) > 0
        distance = cv2.distanceTransform(is_inside.astype(np.uint8), cv2.DIST_L2, 3)
        return np.minimum(distance / _FADE_PX, 1)

    def _measure_distance(self, body: Body, t: int, crop: CropTransform) -> _Map:
        """Each pixel's distance from a person's body, m. It is infinite if they were not found."""
        limbs = body.render(t, crop.size[::-1])
        if not limbs.mask.any():
            return np.full(self._whole.size[::-1], np.inf, np.float32)
        distance_px = cv2.distanceTransform((~limbs.mask).astype(np.uint8), cv2.DIST_L2, 3)
        distance_m = convert_image(distance_px, crop, self._whole) / limbs.px_per_m
        return np.maximum(distance_m - _LIMB_MARGIN_M, 0)


def extend_flow(
    people: Sequence[PersonFlow], whole: FramesHeader, images: Iterable[Frame]
) -> Iterator[Flow]:
    """Join the last flows of some people, and add the flow around them by dense inverse search.

    Args:
        whole: The result of `show_whole_image`.
        images: The T images that it describes, RGB.

    Yields:
        The T-1 flows, in px of these images.
    """
    merger = FlowMerger(people, whole.crop.at(0))
    for frame, pair in zip(whole.frame_range, pairwise(images), strict=False):
        yield merger.merge(frame, search_flow(*pair))[-1]
