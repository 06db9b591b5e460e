"""The public API: the stages of the workflow for one video, chained in memory.

Settings are the keys of a video and of a method in a config (config/README.md). The pose
needs little memory. But the frames and dense flows of a minute take about 2 GB: use the workflow
for long videos. In the examples, `video` is the demo's clip, and `weights` is a checkpoint of the
small RAFT.
"""

from flowpose.api.clip import Clip, estimate_pose
from flowpose.api.evaluation import evaluate
from flowpose.api.settings import Settings
from flowpose.api.steps import adapt_flow, estimate_flow, finetune, refine_pose
from flowpose.api.video import Cycles, Result, VideoResult, bootstrap, process_video

__all__ = [
    "Clip",
    "Cycles",
    "Result",
    "Settings",
    "VideoResult",
    "adapt_flow",
    "bootstrap",
    "estimate_flow",
    "estimate_pose",
    "evaluate",
    "finetune",
    "process_video",
    "refine_pose",
]
