"""The public API: the stages of the workflow for one video, chained in memory.

The keywords are the keys of a video and the parts of a method in a config (config/README.md). The
pose needs little memory. But the frames and dense flows of a minute take about 2 GB: use the
workflow for long videos. In the examples, `video` is the demo's clip, and `weights` is a checkpoint
of the small RAFT.
"""

from flowpose.api.clip import Clip, estimate_pose
from flowpose.api.evaluation import evaluate
from flowpose.api.flows import OpticalFlow
from flowpose.api.guided import adapt_flow, estimate_flow, filter_pose, refine_pose
from flowpose.api.paper import (
    Cycles,
    bootstrap,
    estimate_finetuned_flow,
    finetune,
    refine_pose_paper,
)
from flowpose.api.video import Result, VideoResult, process_video

__all__ = [
    "Clip",
    "Cycles",
    "OpticalFlow",
    "Result",
    "VideoResult",
    "adapt_flow",
    "bootstrap",
    "estimate_finetuned_flow",
    "estimate_flow",
    "estimate_pose",
    "evaluate",
    "filter_pose",
    "finetune",
    "process_video",
    "refine_pose",
    "refine_pose_paper",
]
