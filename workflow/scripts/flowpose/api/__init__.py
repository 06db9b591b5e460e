"""The public API: the stages of the workflow for one video, chained in memory.

The keywords are the keys of a video and the parts of a method in a config (config/README.md). The
poses and `video_flow` need little memory. But the frames and flows of a `Clip` take about 2 GB
a minute. In the examples, `video` is the demo's clip, and `weights` is a checkpoint of RAFT-small.
"""

from flowpose.api.clip import Clip, estimate_pose
from flowpose.api.evaluation import evaluate
from flowpose.api.everybody import Person, video_poses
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
from flowpose.api.whole_flow import FlowPair, VideoFlow, video_flow

__all__ = [
    "Clip",
    "Cycles",
    "FlowPair",
    "OpticalFlow",
    "Person",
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
    "process_video",
    "refine_pose",
    "refine_pose_paper",
    "video_flow",
    "video_poses",
]
