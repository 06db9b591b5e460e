"""The single steps of both methods, two metrics, the command's functions, and the demo's video."""

from flowpose.api.guided import adapt_flow, estimate_flow, filter_pose
from flowpose.api.networks import fetch_demo_video
from flowpose.api.paper import estimate_finetuned_flow, finetune, load_raft, refine_pose_paper
from flowpose.evaluation.metrics.pose import mpjpe, pa_mpjpe
from flowpose.io.storage.shots_file import read_first_frames
from flowpose.io.video.search import list_videos
from flowpose.run.video import extract_video
from flowpose.run.videos import extract_videos

__all__ = [
    "adapt_flow",
    "estimate_finetuned_flow",
    "estimate_flow",
    "extract_video",
    "extract_videos",
    "fetch_demo_video",
    "filter_pose",
    "finetune",
    "list_videos",
    "load_raft",
    "mpjpe",
    "pa_mpjpe",
    "read_first_frames",
    "refine_pose_paper",
]
