"""What the tables call a config's flow network and its pose estimator."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from flowpose.settings import EstimateSettings
from planning.configuration import Config

# By format. Any tool may have written the other formats.
_ESTIMATORS = {
    "mediapipe": "MediaPipe",
    "people": "MediaPipe",
    "people_3dpw": "MediaPipe",
    "metro": "METRO",
    "mmpose_3d": "MMPose",
    "motionbert": "MotionBERT",
    "phalp": "4D-Humans",
    "dcpose": "DCPose",
    "mmpose": "MMPose",
    "openpose": "OpenPose",
}


def name_network(config: Config) -> str:
    """Name `flow.model`, and then `flow.crop_model` if that is another one."""
    flows = {flow.model: flow for flow in (config.flow, config.flow.for_crops)}
    return " + ".join(flow.kind.title or _name_path(flow.name) for flow in flows.values())


def name_estimator(config: Config) -> str:
    """Name the tool of the 3D poses, or else that of the keypoints from which they are lifted."""
    names = list(dict.fromkeys(map(_name_estimates, config.list_estimates())))
    return names[0] if len(names) == 1 else "several"


def _name_estimates(estimates: EstimateSettings) -> str:
    if estimates.pose == {"format": "none"}:
        return f"{_name_source(estimates.keypoints)} 2D"
    return _name_source(estimates.pose)


def _name_source(source: Mapping[str, Any] | None) -> str:
    source = source or {"format": "mediapipe"}
    return _ESTIMATORS.get(source["format"]) or _name_path(source["file"]) or source["format"]


def _name_path(path: str) -> str:
    """Name a file, or the folder before the first placeholder."""
    return Path(path.partition("{")[0]).stem
