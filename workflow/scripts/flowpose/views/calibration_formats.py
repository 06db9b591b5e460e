"""The formats of calibration files. So far there is one: the TOML of Anipose and Pose2Sim.

To add a format, write a function like `_read_toml`, and call it from `read_calibration` for its
suffix. `_match_cameras` finds the camera of each video in any format.
"""

import json
import tomllib
from collections.abc import Mapping, Sequence
from itertools import pairwise
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from flowpose.arrays import File
from flowpose.errors import check, wrap_parse_errors
from flowpose.geometry.calibration import DISTORTION_LENGTHS, Calibration
from flowpose.geometry.skeletons import WORD_PATTERN
from flowpose.storage.atomic import write_text


def read_calibration(path: File, videos: Sequence[str]) -> list[Calibration]:
    """Read the cameras of some videos.

    Args:
        path: A TOML file with a table for each camera.
        videos: The names of the videos. A camera belongs to a video if it has the same name, or
            the same word after "cam" (`int_cam01_img`, `walk_cam1`), or if the video's name ends
            with its own (`A`, `walk-A`).

    Returns:
        The camera of each video. Translations are in the unit of the file, which it does not name.

    Raises:
        InputError: The file is missing or malformed, or a video has no camera of its own.
    """
    return _read_toml(path, videos)


def write_calibration(path: File, cameras: Mapping[str, Calibration], **metadata: Any) -> None:
    """Write a TOML file that Anipose and Pose2Sim read.

    `metadata` has numbers, texts and lists of these, for the table of that name.
    """
    tables = {}
    for number, (name, camera) in enumerate(cameras.items()):
        # Anipose sorts the tables by their keys, and Pose2Sim keeps their order.
        tables[f"cam_{number:0{len(str(len(cameras) - 1))}}"] = {
            "name": name,
            "size": list(camera.size),
            "matrix": camera.matrix.astype(float).tolist(),
            "distortions": camera.distortion.astype(float).tolist(),
            "rotation": cv2.Rodrigues(camera.extrinsics[:3, :3].copy())[0].ravel().tolist(),
            "translation": camera.extrinsics[:3, 3].tolist(),
            "fisheye": camera.fisheye,
        }
    lines = []
    for key, table in (tables | {"metadata": metadata}).items():
        # TOML writes these values as JSON does.
        values = (f"{name} = {json.dumps(table[name], ensure_ascii=False)}" for name in table)
        lines += [f"[{key}]", *values, ""]
    write_text(path, "\n".join(lines))


def _match_cameras(names: Mapping[str, str], videos: Sequence[str], path: File) -> list[str]:
    """Find the key of each video's own camera. `names` has the name of each camera by its key."""
    chosen = [_find_camera(names, video, path) for video in videos]
    for video, key in zip(videos, chosen, strict=True):
        problem = f"the camera {names[key]!r} fits {video} and another video"
        check(chosen.count(key) == 1, path, problem, "give each camera the name of its video")
    return chosen


def _find_camera(names: Mapping[str, str], video: str, path: File) -> str:
    """Find the key of a video's camera. The order of the cameras says nothing."""
    own = _split_name(video)
    others = {key: _split_name(name) for key, name in names.items()}
    rules = (
        lambda other: other == own,
        lambda other: _find_id(other) is not None and _find_id(other) == _find_id(own),
        lambda other: other == own[-len(other) :],
    )
    fitting = ([key for key in others if rule(others[key])] for rule in rules)
    keys = next(filter(None, fitting), [])
    problem = f"{'several cameras fit' if keys else 'no camera fits'} the video {video!r}"
    remedy = f"the cameras are {', '.join(names.values())}; give each the name of its video"
    check(len(keys) == 1, path, problem, remedy)
    return keys[0]


def _split_name(name: str) -> list[str]:
    """Split a name into words in lower case, and numbers without leading zeros."""
    return [word.lstrip("0").lower() or "0" for word in WORD_PATTERN.findall(name)]


def _find_id(words: list[str]) -> str | None:
    """Return the word after "cam" or "camera", or the only word of a name."""
    ids = [after for word, after in pairwise(words) if word in ("cam", "camera")]
    return ids[-1] if ids else words[0] if len(words) == 1 else None


def _read_toml(path: File, videos: Sequence[str]) -> list[Calibration]:
    """Read a file of Anipose or Pose2Sim."""
    with wrap_parse_errors(path, "an Anipose or Pose2Sim calibration (.toml)"):
        tables = tomllib.loads(Path(path).read_text(encoding="utf-8-sig"))
    # Other tables have notes, or describe the board.
    keys = [key for key, table in tables.items() if isinstance(table, dict) and "matrix" in table]
    check(keys, path, "no table has a camera `matrix`", "expected an Anipose or Pose2Sim file")
    names = {key: str(tables[key].get("name", key)) for key in keys}
    return [
        _parse_camera(tables[key], f"{path}: {key}") for key in _match_cameras(names, videos, path)
    ]


def _parse_camera(table: Mapping[str, Any], where: str) -> Calibration:
    """Validate the table of a camera."""

    def get_numbers(key: str, *sizes: int) -> np.ndarray:
        check(key in table, f"{where}.{key}", "this key is missing")
        try:
            values = np.array(table[key], float).ravel()
        except (TypeError, ValueError):
            values = np.empty(0)
        problem = f"expected {' or '.join(map(str, sizes))} numbers, found {table[key]!r}"
        check(values.size in sizes and np.isfinite(values).all(), f"{where}.{key}", problem)
        return values

    fisheye = table.get("fisheye", False)
    check(isinstance(fisheye, bool), f"{where}.fisheye", "expected true or false")
    size, matrix = get_numbers("size", 2), get_numbers("matrix", 9).reshape(3, 3)
    check(size.min() >= 1, f"{where}.size", "expected the width and the height in px")
    is_valid = matrix.diagonal().min() > 0 and np.allclose(matrix[2], [0, 0, 1])
    check(is_valid, f"{where}.matrix", "expected [[fx, 0, cx], [0, fy, cy], [0, 0, 1]]")
    extrinsics = np.eye(4)
    extrinsics[:3, :3] = cv2.Rodrigues(get_numbers("rotation", 3))[0]
    extrinsics[:3, 3] = get_numbers("translation", 3)
    distortion = get_numbers("distortions", *((4,) if fisheye else DISTORTION_LENGTHS))
    return Calibration((round(size[0]), round(size[1])), matrix, distortion, extrinsics, fisheye)
