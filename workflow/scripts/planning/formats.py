"""The formats of estimates and ground truth: the keys of each, and the module that reads it.

The schema and the rules use these; docs/own-estimates.md describes them. CONTRIBUTING.md says how
to add a format.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

# What a key must be: a definition of the schema.
Kind = Literal["path", "folder", "text", "person"]


@dataclass(frozen=True)
class Format:
    """A format.

    Attributes:
        module: has the `function` that reads it.
        keys: the keys of the config besides `format`. They are the function's arguments.
        optional: keys that may be left out.
    """

    module: str
    function: str
    keys: Mapping[str, Kind] = field(default_factory=dict)
    optional: tuple[str, ...] = ()


_FILE: dict[str, Kind] = {"file": "path"}
_CAMERA: dict[str, Kind] = {"file": "path", "camera": "text"}
_PERSON: dict[str, Kind] = {"file": "path", "person": "person"}
POSES = {
    "mediapipe": Format("flowpose.io.readers.poses", "read_mediapipe_joints", _CAMERA),
    "metro": Format("flowpose.io.readers.paper", "read_metro", _FILE),
    "people": Format("flowpose.io.readers.people", "read_joints", _PERSON, optional=("person",)),
    "phalp": Format("flowpose.io.readers.poses", "read_phalp_joints", _FILE),
    "npz": Format("flowpose.io.readers.poses", "read_npz_joints", _FILE),
    "trc": Format("flowpose.io.readers.poses", "read_trc", _FILE),
    "none": Format("flowpose.io.readers.poses", "read_no_pose"),
}
KEYPOINTS = {
    "mediapipe": Format("flowpose.io.readers.poses", "read_mediapipe_detections", _CAMERA),
    "dcpose": Format("flowpose.io.readers.paper", "read_dcpose", _FILE),
    "openpose": Format("flowpose.io.readers.keypoints", "read_openpose", {"folder": "folder"}),
    "ultralytics": Format(
        "flowpose.io.readers.keypoints", "read_ultralytics", {"folder": "folder"}
    ),
    "mmpose": Format("flowpose.io.readers.keypoints", "read_mmpose", _FILE),
    "coco": Format("flowpose.io.readers.keypoints", "read_coco", _FILE),
    "movement": Format("flowpose.io.readers.keypoints", "read_movement", _FILE),
    "people": Format(
        "flowpose.io.readers.people", "read_detections", _PERSON, optional=("person",)
    ),
    "phalp": Format("flowpose.io.readers.poses", "read_phalp_detections", _FILE),
    "npz": Format("flowpose.io.readers.poses", "read_npz_detections", _FILE),
}
TRUTHS = {
    "multiview": Format("flowpose.datasets.joint_labels", "read_multiview", _CAMERA),
    "human36m": Format(
        "flowpose.datasets.h36m_labels",
        "read_labels",
        {"file": "path", "file_2d": "path", "subject": "text", "action": "text", "camera": "text"},
    ),
    "opencap": Format(
        "flowpose.datasets.joint_labels",
        "read_opencap",
        {"file": "path", "calibration": "path", "camera": "text"},
    ),
    "annotated": Format("flowpose.datasets.joint_labels", "read_annotated", _FILE),
    "none": Format("flowpose.datasets.joint_labels", "read_no_labels"),
}
TRUE_FLOWS = {
    "files": Format(
        "flowpose.datasets.flow_files",
        "read_true_flow",
        {"folder": "folder", "persons": "folder", "occlusions": "folder"},
        optional=("persons", "occlusions"),
    ),
}
# By the key of a sequence, and the format if none is named.
FORMATS = {"pose": POSES, "keypoints": KEYPOINTS, "truth": TRUTHS, "true_flow": TRUE_FLOWS}
_DEFAULTS = {"truth": {"default": "multiview"}, "true_flow": {"default": "files"}}


def schema(part: str) -> dict[str, Any]:
    """The JSON Schema of a part of a sequence, which has one of its formats."""
    names = list(FORMATS[part])
    key = {"enum": names, "description": " or ".join(names)} | _DEFAULTS.get(part, {})
    cases = [
        {
            "if": {"required": ["format"], "properties": {"format": {"const": name}}},
            "then": {
                "additionalProperties": False,
                "required": [key for key in found.keys if key not in found.optional],
                "properties": {
                    "format": {},
                    **{k: {"$ref": f"#/$defs/{of}"} for k, of in found.keys.items()},
                },
            },
        }
        for name, found in FORMATS[part].items()
    ]
    return {
        "type": "object",
        "required": ["format"],
        "properties": {"format": key},
        "allOf": cases,
    }
