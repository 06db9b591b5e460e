"""Readers of COCO's JSON files, as estimates and as ground truth.

Detectors such as AlphaPose write COCO's results. Labelling tools such as CVAT write annotations.
"""

import json
import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from jaxtyping import Float

from flowpose._utils.messages import name_some
from flowpose.arrays import File, Indices, Size
from flowpose.errors import Message, check, wrap_parse_errors
from flowpose.estimates.sources.keypoints import convert_keypoints, look_up_skeleton
from flowpose.estimates.sources.tool_ids import parse_id
from flowpose.geometry.skeletons import (
    COCO_17,
    HALPE_26,
    Skeleton,
    find_skeleton,
)
from flowpose.geometry.vectors import is_finite, mask_points
from flowpose.io.joints.timeline import Timeline
from flowpose.labels.datasets.joint_labels import make_labels
from flowpose.types.ground_truth import Labels
from flowpose.types.people import People

# AlphaPose's models of Halpe may add the hands (68), and also the face (136).
_COCO_SKELETONS = {17: COCO_17, 26: HALPE_26, 68: HALPE_26, 133: COCO_17, 136: HALPE_26}

# This `info` marks the COCO files that flowpose exports. Their image ids are frame numbers in the
# video, and need not start at 0.
COCO_INFO = {"description": "Keypoints by flowpose. The frames of the video count from 0."}


def read_coco(file: File, timeline: Timeline) -> People:
    """Read 2D keypoints from COCO results, COCO annotations or `alphapose-results.json`.

    https://cocodataset.org/#format-data describes the JSON format. People are identified across
    frames by the field `track_id` (CVAT puts it under `attributes`), or by AlphaPose's field `idx`.

    Args:
        file: A JSON file of one of two kinds. Results are a list such as `[{"image_id": 0,
            "keypoints": [x, y, confidence, ...]}]`, whose image ids are frame numbers from 0 or
            file names. Annotations have the entries `images`, `annotations` and `categories`. In
            annotations, the images' file names identify the frames, and a keypoint with a
            visibility flag above 0 gets the confidence 1.
        timeline: The video's metadata, and which video frame each frame of the keypoints belongs
            to.

    Returns:
        The keypoints of all people, in px of the original video. Person IDs start at 1.

    Raises:
        InputError: The file is malformed, does not fit the video, or has no people, an unknown
            number of joints, or images of different sizes.
    """
    frames, skeleton, keypoints, ids, size = _parse_coco(file, timeline)
    return convert_keypoints(file, timeline, frames, skeleton, keypoints, ids, image_size=size)


def read_coco_labels(file: File, timeline: Timeline, person_id: int | None = None) -> Labels:
    """Read one person's ground-truth 2D joints from COCO annotations, such as CVAT's export.

    Args:
        file: A JSON file as for `read_coco`. A joint with the visibility 0 has no label, and
            neither has a frame without an annotation.
        timeline: The video's metadata, and which video frame each image of the file belongs to.
        person_id: The `track_id` of the person to score. It is needed only if the file has
            several people.

    Returns:
        The 2D labels of all frames of the video, in px.

    Raises:
        InputError: The file is malformed or does not fit the video, or the person is ambiguous.
    """
    frames, skeleton, keypoints, track_ids, size = _parse_coco(file, timeline)
    n_frames, ids = timeline.header.video.n_frames, np.array(list(map(parse_id, track_ids)))
    points = mask_points(keypoints[:, : len(skeleton), :2], keypoints[:, : len(skeleton), 2] > 0)
    is_used = is_finite(points).any(1) & (frames >= 0) & (frames < n_frames)
    remedy = "give each person a track_id, and name one as person_id beside the format"
    if known := sorted(set(ids[is_used]) - {""}):
        remedy = f"set person_id beside the format to one of these track IDs: {name_some(known)}"
    if person_id is not None:
        is_used &= ids == str(person_id)
        check(is_used.any(), file, f"nobody has the track_id {person_id}", remedy)
    counts = np.bincount(frames[is_used], minlength=n_frames)
    check(counts.max() < 2, file, f"frame {counts.argmax()} has {counts.max()} people", remedy)
    check(person_id is not None or len(known) < 2, file, f"there are {len(known)} people", remedy)
    joints_2d = np.full((n_frames, len(skeleton), 2), np.nan)
    joints_2d[frames[is_used]] = points[is_used]
    labels = make_labels({"joints_2d": joints_2d}, skeleton, {"joints_2d": str(file)})
    return replace(labels, video_size=size)


def _parse_coco(
    file: File, timeline: Timeline
) -> tuple[Indices, Skeleton, Float[np.ndarray, "n K 3"], list[Any], Size | None]:
    """Parse a JSON file of COCO keypoints.

    Returns:
        The video's frame of each of the n annotations, their skeleton, their keypoints (x, y and
        confidence), their raw track IDs, and the size of the images if the file states it.
    """
    remedy = "if it is AlphaPose's, write it with --format coco"
    with wrap_parse_errors(file, "a JSON file of COCO keypoints", remedy):
        content = json.loads(Path(file).read_bytes())
        people = content["annotations"] if isinstance(content, dict) else content
        # A labelling project may also have boxes of other things.
        people = [person for person in people if person.get("keypoints")]
        check(people, file, "the file contains no people with keypoints", "check the tool's output")
        ids = [person["image_id"] for person in people]
        track_ids = [_get_coco_track_id(person) for person in people]
        keypoints = np.array([person["keypoints"] for person in people], np.float64)
        keypoints = keypoints.reshape(len(people), -1, 3)
        if isinstance(content, dict):
            skeleton = _parse_coco_skeleton(content["categories"], f"{file}: categories")
            keypoints = keypoints.reshape(len(people), len(skeleton), 3)
            names = {image["id"]: image["file_name"] for image in content["images"]}
            sizes = {(image.get("width"), image.get("height")) for image in content["images"]}
            problem = "the images differ in size, so they cannot be the frames of one video"
            check(len(sizes) == 1, f"{file}: images", problem, "give one file for each video")
            size = next(filter(all, sizes), None)
        else:
            where = f"{file}: keypoints"
            advice: Message = "use a model with the joints of COCO or Halpe"
            skeleton = look_up_skeleton(_COCO_SKELETONS, keypoints.shape[1], where, advice)
            names, size = {image_id: str(image_id) for image_id in ids}, None

        info = content.get("info") if isinstance(content, dict) else None
        if isinstance(info, dict) and COCO_INFO.items() <= info.items():
            timeline.check_fingerprint(file, info.get("video_fingerprint", ""))
            every_frame = replace(timeline, frames=timeline.frames or {"first": 0, "step": 1})
            frames = every_frame.locate(file, np.array(ids))
        else:
            first = 0 if all(map(_is_alphapose_frame, ids)) else None
            found = timeline.locate_names(file, [Path(name).stem for name in names.values()], first)
            frame_by_id = dict(zip(names, found, strict=True))
            frames = np.array([frame_by_id[image_id] for image_id in ids])
    return frames, skeleton, keypoints, track_ids, size


def _get_coco_track_id(person: dict) -> object:
    """Get the track ID of one COCO annotation, or None if it has none.

    The ID is read from the field `track_id` (CVAT puts it under `attributes`), or from AlphaPose's
    field `idx`. COCO's own field `id` is not used, because it differs for every annotation.
    """
    fields = person | (person.get("attributes") or {})
    return fields.get("track_id", fields.get("idx"))


def _parse_coco_skeleton(categories: list[dict], where: str) -> Skeleton:
    """Get the skeleton from the keypoint names in the `categories` of a COCO annotation file.

    Raises:
        InputError: Not exactly one category has keypoints. The message begins with `where`.
    """
    name_lists = [category["keypoints"] for category in categories if category.get("keypoints")]
    problem = f"expected 1 keypoint category, found {len(name_lists)}"
    check(len(name_lists) == 1, where, problem, "list keypoint names only in the person category")
    return find_skeleton(name_lists[0], where)


def _is_alphapose_frame(image_id: int | str) -> bool:
    """Tell whether an image id is AlphaPose's name for a video frame, such as `12.jpg`."""
    return bool(re.fullmatch(r"(0|[1-9]\d*)\.jpg", str(image_id)))
