"""flowpose: optical flow and 3D human pose from one video, each improved by the other.

`video_flow` gives the flow of a video, and `video_poses` everybody's pose. `process_video` runs the
method on one person. `Clip.from_arrays` takes frames and joints that are in memory, and the other
functions are the steps from there.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

__version__ = "0.1.0"

if TYPE_CHECKING:
    from flowpose.api import (
        Clip,
        Cycles,
        FlowPair,
        OpticalFlow,
        Person,
        Result,
        VideoFlow,
        VideoResult,
        adapt_flow,
        bootstrap,
        estimate_finetuned_flow,
        estimate_flow,
        estimate_pose,
        evaluate,
        filter_pose,
        finetune,
        process_video,
        refine_pose,
        refine_pose_paper,
        video_flow,
        video_poses,
    )
    from flowpose.errors import InputError
    from flowpose.evaluation.metrics.pose import mpjpe, pa_mpjpe
    from flowpose.flow.networks.raft.weights import load_raft
    from flowpose.settings import (
        EstimateSettings,
        FilterSettings,
        FinetuningSettings,
        FlowSettings,
        FrameSettings,
        PaperSettings,
        PoseSettings,
    )
    from flowpose.types.pose import Pose

__all__ = [
    "Clip",
    "Cycles",
    "EstimateSettings",
    "FilterSettings",
    "FinetuningSettings",
    "FlowPair",
    "FlowSettings",
    "FrameSettings",
    "InputError",
    "OpticalFlow",
    "PaperSettings",
    "Person",
    "Pose",
    "PoseSettings",
    "Result",
    "VideoFlow",
    "VideoResult",
    "adapt_flow",
    "bootstrap",
    "estimate_finetuned_flow",
    "estimate_flow",
    "estimate_pose",
    "evaluate",
    "filter_pose",
    "finetune",
    "load_raft",
    "mpjpe",
    "pa_mpjpe",
    "process_video",
    "refine_pose",
    "refine_pose_paper",
    "video_flow",
    "video_poses",
]
# Names are imported on first use: PyTorch takes seconds, and Snakemake plans without NumPy.
# Those that are not listed here are in `flowpose.api`.
_MODULES = {
    **{name: "settings" for name in __all__ if name.endswith("Settings")},
    "InputError": "errors",
    "Pose": "types.pose",
    "load_raft": "flow.networks.raft.weights",
    "mpjpe": "evaluation.metrics.pose",
    "pa_mpjpe": "evaluation.metrics.pose",
}


def __getattr__(name: str) -> Any:
    if name not in __all__:
        raise AttributeError(f"module 'flowpose' has no attribute {name!r}")
    return getattr(import_module(f"flowpose.{_MODULES.get(name, 'api')}"), name)


def __dir__() -> list[str]:
    return __all__
