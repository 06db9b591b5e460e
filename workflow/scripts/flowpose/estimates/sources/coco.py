"""Readers of COCO's JSON files, as estimates and as ground truth.

Detectors such as AlphaPose write COCO's results. Labelling tools such as CVAT and Roboflow
write annotations.
"""

import json
import re
from dataclasses import replace
from itertools import compress
from pathlib import Path, PureWindowsPath
from typing import Any

import numpy as np
from jaxtyping import Float

from flowpose._utils.messages import name_some
from flowpose.arrays import File, Indices, Size
from flowpose.errors import Message, check, wrap_parse_errors
from flowpose.estimates.sources.keypoints import convert_keypoints, look_up_skeleton
from flowpose.estimates.sources.tool_ids import parse_id
from flowpose.geometry.joint_names import find_skeleton, names_a_limb
from flowpose.geometry.skeletons import COCO_17, HALPE_26, Skeleton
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


def read_coco(file: File, timeline: Timeline, video: str | None = None) -> People:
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
        video: The video's name at the start of the images' names, if they are of several videos.

    Returns:
        The keypoints of all people, in px of the original video. Person IDs start at 1.

    Raises:
        InputError: The file is malformed, does not fit the video, or has no people, an unknown
            number of joints, or images of different sizes.
    """
    frames, skeleton, keypoints, ids, size = _parse_coco(file, timeline, video)
    return convert_keypoints(file, timeline, frames, skeleton, keypoints, ids, image_size=size)


def read_coco_labels(
    file: File, timeline: Timeline, person_id: int | None = None, video: str | None = None
) -> Labels:
    """Read one person's ground-truth 2D joints from COCO annotations, such as CVAT's export.

    Args:
        file: A JSON file as for `read_coco`. A joint with the visibility 0 has no label, and
            neither has a frame without an annotation.
        timeline: The video's metadata, and which video frame each image of the file belongs to.
        person_id: The `track_id` of the person to score. It is needed only if the file has
            several people.
        video: The video's name at the start of the images' names, if they are of several videos.

    Returns:
        The 2D labels of all frames of the video, in px.

    Raises:
        InputError: The file is malformed or does not fit the video, or the person is ambiguous.
    """
    frames, skeleton, keypoints, track_ids, size = _parse_coco(file, timeline, video)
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
    file: File, timeline: Timeline, video: str | None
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
        is_annotated = isinstance(content, dict)
        listed = content["images"] if is_annotated else _list_result_images(people)
        # A path may have either kind of slash.
        stems = [PureWindowsPath(image["file_name"]).stem for image in listed]
        is_own = timeline.select_names(file, stems, video)
        images, stems = list(compress(listed, is_own)), list(compress(stems, is_own))
        others = {image["id"] for image in listed} - {image["id"] for image in images}
        people = [person for person in people if person["image_id"] not in others]
        check(people, file, "the file contains no people with keypoints", "check the tool's output")

        if is_annotated:
            people, skeleton, keypoints = _stack_annotations(file, people, content["categories"])
        else:
            keypoints = np.array([person["keypoints"] for person in people], np.float64)
            keypoints = keypoints.reshape(len(people), -1, 3)
            where = f"{file}: keypoints"
            advice: Message = "use a model with the joints of COCO or Halpe"
            skeleton = look_up_skeleton(_COCO_SKELETONS, keypoints.shape[1], where, advice)
        sizes = {(int(image.get("width") or 0), int(image.get("height") or 0)) for image in images}
        problem = "the images differ in size, so they cannot be the frames of one video"
        remedy = "if they are of several videos, name one with the key `video`"
        check(len(sizes) == 1, f"{file}: images", problem, remedy)

        ids = [person["image_id"] for person in people]
        info = content.get("info") if is_annotated else None
        if isinstance(info, dict) and COCO_INFO.items() <= info.items():
            timeline.check_fingerprint(file, info.get("video_fingerprint", ""))
            every_frame = replace(timeline, frames=timeline.frames or {"first": 0, "step": 1})
            frames = every_frame.locate(file, np.array(ids))
        else:
            counts_from_0 = all(map(_is_alphapose_frame, ids)) or all(map(_is_cvat_frame, images))
            found = timeline.locate_names(file, stems, 0 if counts_from_0 else None)
            frame_by_id = {image["id"]: frame for image, frame in zip(images, found, strict=True)}
            frames = np.array([frame_by_id[image_id] for image_id in ids])
        track_ids = [_get_coco_track_id(person) for person in people]
    return frames, skeleton, keypoints, track_ids, next(filter(all, sizes), None)


def _list_result_images(people: list[dict]) -> list[dict]:
    """Make the list `images` that a file of COCO's results lacks. The ids serve as file names."""
    ids = dict.fromkeys(person["image_id"] for person in people)
    return [{"id": image_id, "file_name": str(image_id)} for image_id in ids]


def _stack_annotations(
    file: File, annotations: list[dict], categories: list[dict]
) -> tuple[list[dict], Skeleton, Float[np.ndarray, "n K 3"]]:
    """Select the annotations of people, of any category, and bring them into one skeleton.

    A project may have categories such as player and referee, and also the keypoints of a court.

    Returns:
        The n annotations of people, all joints that their categories have, and x, y and the
        visibility of these joints.

    Raises:
        InputError: No annotation has a category with known names of joints.
    """
    names = {item.get("id"): item["keypoints"] for item in categories if item.get("keypoints")}
    where, remedy = f"{file}: categories", "list the names of the keypoints in their category"
    # The only category needs no id.
    kinds = [
        item.get("category_id") if len(names) > 1 else next(iter(names), None)
        for item in annotations
    ]
    used = [kind for kind in names if kind in kinds]
    check(used, where, "no annotation has a category with keypoints", remedy)
    human = [kind for kind in used if any(names_a_limb(str(name)) for name in names[kind])]
    skeletons = {kind: find_skeleton(list(map(str, names[kind])), where) for kind in human or used}
    skeleton = next(iter(skeletons.values()))
    if len(set(skeletons.values())) > 1:
        joints = dict.fromkeys(joint for own in skeletons.values() for joint in own.joints)
        skeleton = Skeleton.with_midpoints(tuple(joints))

    people = [
        (item, skeletons[kind])
        for item, kind in zip(annotations, kinds, strict=True)
        if kind in skeletons
    ]
    keypoints = np.zeros((len(people), len(skeleton), 3))
    for row, (person, own) in zip(keypoints, people, strict=True):
        values = np.array(person["keypoints"], np.float64)
        problem = f"expected 3 numbers for each of the {len(own)} keypoints, found {values.size}"
        check(
            values.size == 3 * len(own), f"{file}: annotation {person.get('id')}", problem, remedy
        )
        row[[skeleton.index[joint] for joint in own.joints]] = values.reshape(-1, 3)
    return [person for person, _ in people], skeleton, keypoints


def _get_coco_track_id(person: dict) -> object:
    """Get the track ID of one COCO annotation, or None if it has none.

    The ID is read from the field `track_id` (CVAT puts it under `attributes`), or from AlphaPose's
    field `idx`. COCO's own field `id` is not used, because it differs for every annotation.
    """
    fields = person | (person.get("attributes") or {})
    return fields.get("track_id", fields.get("idx"))


def _is_cvat_frame(image: dict) -> bool:
    """Tell whether an image has CVAT's name for a frame of a video, such as `frame_000012.PNG`."""
    return bool(re.fullmatch(r"frame_\d{6}\.PNG", image["file_name"]))


def _is_alphapose_frame(image_id: int | str) -> bool:
    """Tell whether an image id is AlphaPose's name for a video frame, such as `12.jpg`."""
    return bool(re.fullmatch(r"(0|[1-9]\d*)\.jpg", str(image_id)))
