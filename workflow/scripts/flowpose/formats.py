"""The formats of estimates and ground truth, and their readers.

Snakemake must know the formats while it plans, where NumPy may not even be installed. So a reader
is imported only when it is used. CONTRIBUTING.md says how to add one.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pkgutil import resolve_name
from typing import Any, Literal

Kind = Literal["pose", "keypoints", "truth", "true_flow"]
# The key `axes` of a pose (docs/own-estimates.md).
PoseAxes = Literal["camera", "crop", "world"]
# The names of `geometry.skeletons.SKELETONS`.
SkeletonName = Literal["coco17", "h36m17", "smpl24", "metro14", "mediapipe33"]
# A `format`, and the arguments of its reader, as in the config.
Source = Mapping[str, Any]

# The keys that name files and folders. Those are inputs of the jobs.
FILE_KEYS = ("file", "file_2d", "calibration", "labels")
FOLDER_KEYS = ("folder", "persons", "occlusions")


@dataclass(frozen=True)
class Format:
    """A file format.

    Attributes:
        reader: Its function in `flowpose`, as `module:function`. That returns `Joints` for a pose,
            `Detections` for keypoints, `Labels` for the truth, and `FlowFiles` for a true flow.
        required: The parameters of that function, which are keys of the config.
        optional: Those that may be left out.
        needs_torch: Whether it needs the conda environment with PyTorch.
    """

    reader: str
    required: tuple[str, ...] = ("file",)
    optional: tuple[str, ...] = ()
    needs_torch: bool = False

    @property
    def module(self) -> str:
        """The full name of the reader's module."""
        return f"flowpose.{self.reader.partition(':')[0]}"

    def load(self) -> Callable[..., Any]:
        """Import the reader."""
        return resolve_name(f"flowpose.{self.reader}")


FORMATS: dict[str, dict[str, Format]] = {
    "pose": {
        "mediapipe": Format("people.sources.poses:read_mediapipe_joints", ("file", "camera")),
        "metro": Format("people.sources.paper:read_metro", needs_torch=True),
        "model": Format("people.sources.models:read_model_joints", optional=("axes",)),
        "none": Format("people.sources.poses:read_no_pose", ()),
        "npz": Format("people.sources.poses:read_npz_joints", optional=("axes",)),
        "people": Format("people.sources.people:read_tracks", optional=("person",)),
        "people_3dpw": Format(
            "io.datasets.threedpw:read_labelled_track", ("file", "labels", "person_id")
        ),
        "phalp": Format(
            "people.sources.poses:read_phalp_joints", optional=("axes",), needs_torch=True
        ),
        "trc": Format("people.sources.poses:read_trc", optional=("axes",)),
        "videopose3d": Format("people.sources.lifters:read_videopose3d_joints", optional=("axes",)),
    },
    "keypoints": {
        "coco": Format("people.sources.keypoints:read_coco", optional=("idx",)),
        "dcpose": Format("people.sources.paper:read_dcpose", optional=("numbering",)),
        "mediapipe": Format("people.sources.poses:read_mediapipe_detections", ("file", "camera")),
        "mmpose": Format("people.sources.keypoints:read_mmpose"),
        "model": Format("people.sources.models:read_model_detections"),
        "movement": Format("people.sources.keypoints:read_movement"),
        "npz": Format("people.sources.poses:read_npz_detections"),
        "openpose": Format("people.sources.keypoints:read_openpose", ("folder",)),
        "people": Format("people.sources.people:read_tracks", optional=("person",)),
        "people_3dpw": Format(
            "io.datasets.threedpw:read_labelled_track", ("file", "labels", "person_id")
        ),
        "phalp": Format("people.sources.poses:read_phalp_detections", needs_torch=True),
        "ultralytics": Format("people.sources.keypoints:read_ultralytics", ("folder",)),
        "videopose3d": Format("people.sources.videopose3d:read_videopose3d", optional=("video",)),
    },
    "truth": {
        "3dpw": Format("io.datasets.threedpw:read_labels", ("file", "person_id")),
        "human36m": Format(
            "io.datasets.h36m_labels:read_labels",
            ("file", "file_2d", "subject", "action", "camera"),
            needs_torch=True,
        ),
        "multiview": Format("io.datasets.joint_labels:read_multiview", ("file", "camera")),
        "none": Format("io.datasets.joint_labels:read_no_labels", ()),
        "npz": Format("io.datasets.joint_labels:read_npz_labels"),
        "opencap": Format(
            "io.datasets.joint_labels:read_opencap", ("file", "calibration", "camera")
        ),
    },
    "true_flow": {
        "files": Format(
            "io.datasets.flow_files:read_true_flow", ("folder",), optional=("persons", "occlusions")
        ),
    },
}


def read_source(kind: Kind, source: Source) -> Any:
    """Read an input with the reader of its format.

    Args:
        source: The `format`, and the arguments of its reader.

    Raises:
        InputError: A file is missing, or is not of this format.
    """
    arguments = dict(source)
    return FORMATS[kind][arguments.pop("format")].load()(**arguments)
