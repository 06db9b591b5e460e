"""The formats of estimates and ground truth, and their readers.

Snakemake must know the formats while it plans, where NumPy may not even be installed. So a reader
is imported only when it is used. CONTRIBUTING.md says how to add one.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pkgutil import resolve_name
from typing import Any, Literal

# The coordinate axes of a 3D pose: those of the camera, those of a virtual camera that looks at the
# person's crop, or any fixed axes of the world (docs/own-estimates.md).
PoseAxes = Literal["camera", "crop", "world"]
# The names of `geometry.skeletons.SKELETONS`.
SkeletonName = Literal["coco17", "h36m17", "smpl24", "metro14", "mediapipe33"]
# The config's entry for one input file: its `format`, and the arguments of that format's reader.
SourceKeys = Mapping[str, Any]

# The config keys whose values are files or folders. The workflow makes these inputs of its jobs.
FILE_KEYS = ("file", "file_2d", "calibration", "labels")
FOLDER_KEYS = ("folder", "persons", "occlusions")


@dataclass(frozen=True)
class Format:
    """A file format.

    Attributes:
        reader: Its function in `flowpose`, as `module:function`. That returns `People` for a pose
            and for keypoints, `Labels` for the truth, and `FlowFiles` for a true flow.
        required: The parameters of that function, which are keys of the config.
        optional: Those that may be left out. The key `frames` reaches it in its `Timeline`.
        is_single: Whether its files never have more than one person.
        needs_torch: Whether it needs the conda environment with PyTorch.
    """

    reader: str
    required: tuple[str, ...] = ("file",)
    optional: tuple[str, ...] = ()
    is_single: bool = False
    needs_torch: bool = False

    @property
    def module(self) -> str:
        """The full name of the reader's module."""
        return f"flowpose.{self.reader.partition(':')[0]}"

    def load(self) -> Callable[..., Any]:
        """Import the reader."""
        return resolve_name(f"flowpose.{self.reader}")


def _tool(reader: str, *optional: str, required: str = "file", **flags: bool) -> Format:
    """Describe the file of another tool. Its reader is in `flowpose.people.sources`."""
    keys = tuple(required.split())
    return Format(f"people.sources.{reader}", keys, ("frames", *optional), **flags)


_TRACKS = {
    "people": Format("people.sources.files:read_tracks"),
    "people_3dpw": Format(
        "people.sources.threedpw:read_labelled_track",
        ("file", "labels", "person_id"),
        is_single=True,
    ),
}
FORMATS: dict[str, dict[str, Format]] = {
    "pose": {
        "mediapipe": _tool("poses:read_mediapipe", required="file camera"),
        "metro": _tool("metro_dcpose:read_metro", needs_torch=True),
        "model": Format("people.sources.files:read_model_poses", optional=("axes",)),
        "none": Format("people.sources.poses:read_no_pose", ()),
        "npz": _tool("poses:read_npz_estimates", "axes"),
        **_TRACKS,
        "phalp": _tool("poses:read_phalp", "axes", needs_torch=True),
        "trc": _tool("poses:read_trc", "axes"),
        "videopose3d": _tool("videopose3d:read_videopose3d_poses", "axes"),
    },
    "keypoints": {
        "coco": _tool("keypoints:read_coco"),
        "dcpose": _tool("metro_dcpose:read_dcpose"),
        "mediapipe": _tool("poses:read_mediapipe", required="file camera", is_single=True),
        "mmpose": _tool("keypoints:read_mmpose"),
        "model": Format("people.sources.files:read_model_keypoints"),
        "movement": _tool("keypoints:read_movement"),
        "npz": _tool("poses:read_npz_estimates", is_single=True),
        "openpose": _tool("keypoints:read_openpose", required="folder"),
        **_TRACKS,
        "phalp": _tool("poses:read_phalp", needs_torch=True),
        "ultralytics": _tool("keypoints:read_ultralytics", required="folder"),
        "videopose3d": _tool("videopose3d:read_videopose3d_keypoints", "video", is_single=True),
    },
    "truth": {
        "3dpw": Format("io.datasets.threedpw:read_3dpw_labels", ("file", "person_id")),
        "human36m": Format(
            "io.datasets.h36m_labels:read_h36m_labels",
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


def read_source(kind: Literal["truth", "true_flow"], source: SourceKeys) -> Any:
    """Read a ground truth with the reader of its format.

    Args:
        source: The `format`, and the arguments of its reader.

    Raises:
        InputError: A file is missing, or is not of this format.
    """
    arguments = dict(source)
    return FORMATS[kind][arguments.pop("format")].load()(**arguments)
