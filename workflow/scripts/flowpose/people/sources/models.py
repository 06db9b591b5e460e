"""The readers of what the rule `run_pose_model` writes. A damaged file raises an InputError."""

from flowpose.arrays import File
from flowpose.formats import PoseAxes
from flowpose.io.storage.model_file import read_model_output
from flowpose.types.estimates import Detections, Joints


def read_model_joints(file: File, axes: PoseAxes | None = None) -> Joints:
    """Read the pose in `models/<name>.h5` of an earlier run."""
    return read_model_output(file, "pose").as_joints(axes)


def read_model_detections(file: File) -> Detections:
    """Read the keypoints in `models/<name>.h5` of an earlier run."""
    return read_model_output(file, "keypoints").as_detections()
