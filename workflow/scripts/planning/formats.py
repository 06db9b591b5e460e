"""The formats of estimates and ground truth: the keys of each, and the module that reads it.

The schema and the rules use these; docs/own-estimates.md describes them. CONTRIBUTING.md says how
to add a format.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

# The type of a key's value: one of the definitions in the schema.
KeyType = Literal["path", "folder", "text", "person"]


@dataclass(frozen=True)
class Format:
    """A file format and its reader.

    Attributes:
        module: The module of the reader.
        function: The name of the reader.
        keys: The keys of the config besides `format`. They are the reader's arguments.
        optional: The keys that may be left out.
    """

    module: str
    function: str
    keys: Mapping[str, KeyType] = field(default_factory=dict)
    optional: tuple[str, ...] = ()


_FILE: dict[str, KeyType] = {"file": "path"}
_CAMERA: dict[str, KeyType] = {"file": "path", "camera": "text"}
_PERSON: dict[str, KeyType] = {"file": "path", "person": "person"}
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
# The formats of each kind of input, by its key in a sequence.
FORMATS = {"pose": POSES, "keypoints": KEYPOINTS, "truth": TRUTHS, "true_flow": TRUE_FLOWS}
# The format that is assumed if the config names none.
_DEFAULTS = {"truth": {"default": "multiview"}, "true_flow": {"default": "files"}}


def build_schema(kind: str) -> dict[str, Any]:
    """Build the JSON Schema for an input of a sequence.

    Args:
        kind: A key of FORMATS.

    Returns:
        A schema that requires one of its formats, with the keys of that format.
    """
    names = list(FORMATS[kind])
    format_key = {"enum": names, "description": " or ".join(names)} | _DEFAULTS.get(kind, {})
    cases = [
        {
            "if": {"required": ["format"], "properties": {"format": {"const": name}}},
            "then": {
                "additionalProperties": False,
                "required": [key for key in reader.keys if key not in reader.optional],
                "properties": {
                    "format": {},
                    **{
                        key: {"$ref": f"#/$defs/{key_type}"}
                        for key, key_type in reader.keys.items()
                    },
                },
            },
        }
        for name, reader in FORMATS[kind].items()
    ]
    return {
        "type": "object",
        "required": ["format"],
        "properties": {"format": format_key},
        "allOf": cases,
    }
