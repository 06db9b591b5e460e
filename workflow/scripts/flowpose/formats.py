"""The table of all file formats of estimates and ground truth, with the function that reads each.

Snakemake must know the formats while it plans, where NumPy may not even be installed. A reader is
therefore named by a string, and imported only when it is used. CONTRIBUTING.md explains how to add
a format.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pkgutil import resolve_name
from typing import Any, Literal

# The coordinate axes of a 3D pose: those of the camera, those of a virtual camera that looks at the
# person's crop, or any fixed axes of the world (docs/how-to/own-estimates.md).
PoseAxes = Literal["camera", "crop", "world"]
# The names of `geometry.skeletons.SKELETONS`.
SkeletonName = Literal["coco17", "h36m17", "smpl24", "metro14", "mediapipe33"]
# The config's entry for one input file: its `format`, and the arguments of that format's reader.
SourceKeys = Mapping[str, Any]

# The config keys whose values are files or folders. The workflow makes these inputs of its jobs.
FILE_KEYS = ("file", "file_2d", "calibration", "labels", "metro")
FOLDER_KEYS = ("folder", "persons", "occlusions")


@dataclass(frozen=True)
class Format:
    """A format of input files, with the function that reads it and the config keys that it takes.

    Attributes:
        reader: The reading function as `module:function`, relative to the package `flowpose`. It
            returns the file's poses, keypoints, ground-truth joints or ground-truth flow.
        required: The config keys that the user must set. Each is a parameter of the reader.
        optional: The config keys that the user may leave out. They are parameters of the reader
            too, except `frames`, which says how the file's frames map to the video's.
        is_single: Whether files of this format never hold more than one person.
    """

    reader: str
    required: tuple[str, ...] = ("file",)
    optional: tuple[str, ...] = ()
    is_single: bool = False

    @property
    def module(self) -> str:
        """The name of the reader's module, such as `flowpose.estimates.sources.poses`."""
        return f"flowpose.{self.reader.partition(':')[0]}"

    def load(self) -> Callable[..., Any]:
        """Import and return the function that reads files of this format."""
        return resolve_name(f"flowpose.{self.reader}")


def _tool(reader: str, *optional: str, required: str = "file", is_single: bool = False) -> Format:
    """Build the `Format` entry for the output files of another pose estimation tool.

    Args:
        reader: The reading function as `module:function`, relative to `flowpose.estimates.sources`.
        *optional: The optional config keys. The key `frames`, which maps the file's frames to the
            video's, is always added.
        required: The required config keys, separated by spaces.
        is_single: Whether the files hold only one person.
    """
    keys = tuple(required.split())
    return Format(f"estimates.sources.{reader}", keys, ("frames", *optional), is_single)


# Stage 1 reads keypoints only if it follows a person. The stage loads this function by name, so its
# frames otherwise do not depend on the code of stage 3.
ANY_ESTIMATES = Format("estimates.sources.files:read_files")
_TRACKS = {
    "people": Format("estimates.sources.files:read_tracks"),
    "people_3dpw": Format(
        "estimates.sources.threedpw_tracks:read_labelled_track",
        ("file", "labels", "person_id"),
        is_single=True,
    ),
}
FORMATS: dict[str, dict[str, Format]] = {
    "pose": {
        "mediapipe": _tool("poses:read_mediapipe", required="file camera"),
        "metro": _tool("metro_dcpose:read_metro"),
        "model": Format("estimates.sources.files:read_model_poses", optional=("axes",)),
        "none": Format("estimates.sources.poses:read_no_pose", ()),
        "npz": _tool("poses:read_npz_estimates", "axes"),
        **_TRACKS,
        "phalp": _tool("poses:read_phalp", "axes"),
        "trc": _tool("trc:read_trc", "axes"),
        "videopose3d": _tool("videopose3d:read_videopose3d_poses", "axes"),
    },
    "keypoints": {
        "coco": _tool("coco:read_coco", "video"),
        "dcpose": _tool("metro_dcpose:read_dcpose", "metro"),
        "mediapipe": _tool("poses:read_mediapipe", required="file camera", is_single=True),
        "mmpose": _tool("keypoints:read_mmpose"),
        "model": Format("estimates.sources.files:read_model_keypoints"),
        "movement": _tool("keypoints:read_movement"),
        "npz": _tool("poses:read_npz_estimates", is_single=True),
        "openpose": _tool("keypoints:read_openpose", "video", required="folder"),
        **_TRACKS,
        "phalp": _tool("poses:read_phalp"),
        "ultralytics": _tool("keypoints:read_ultralytics", "video", required="folder"),
        "videopose3d": _tool("videopose3d:read_videopose3d_keypoints", "video", is_single=True),
    },
    "truth": {
        "3dpw": Format("labels.datasets.threedpw:read_3dpw_labels", ("file", "person_id")),
        "coco": _tool("coco:read_coco_labels", "person_id", "video"),
        "human36m": Format(
            "labels.datasets.h36m_labels:read_h36m_labels",
            ("file", "file_2d", "subject", "action", "camera"),
        ),
        "multiview": Format("labels.datasets.joint_labels:read_multiview", optional=("camera",)),
        "none": Format("labels.datasets.joint_labels:read_no_labels", ()),
        "npz": Format("labels.datasets.joint_labels:read_npz_labels"),
        "opencap": Format(
            "labels.datasets.joint_labels:read_opencap", ("file", "calibration", "camera")
        ),
    },
    "true_flow": {
        "files": Format(
            "flow.flow_folder:read_true_flow", ("folder",), optional=("persons", "occlusions")
        ),
    },
}


def read_source(kind: Literal["truth", "true_flow"], source: SourceKeys) -> Any:
    """Read ground-truth joints or ground-truth flow with the reader of the configured format.

    Args:
        kind: "truth" for labelled joints, or "true_flow" for ground-truth optical flow.
        source: The config's entry for the file: the name of its `format`, and the reader's
            arguments, such as `{"format": "npz", "file": "labels.npz"}`.

    Returns:
        The reader's result: `Labels` for joints, or `FlowFiles` for flow.

    Raises:
        InputError: A file is missing, or is not of this format.
    """
    arguments = dict(source)
    return FORMATS[kind][arguments.pop("format")].load()(**arguments)
