"""Public functions that run single processing steps, for building a pipeline of your own.

* Improving flow and pose with each other, without training: `estimate_flow` computes an initial
  optical flow, `flowpose.refine_pose` refines the pose with it, and `adapt_flow` improves the flow
  with that pose.
* The paper's method: `load_raft` loads the flow network, `finetune` trains it on a clip,
  `estimate_finetuned_flow` runs the trained network, and `refine_pose_paper` optimises the pose.
* Evaluation: `filter_pose` smooths a pose as a simple baseline, and `mpjpe` and `pa_mpjpe` measure
  a pose's error.
* The steps of the command-line tool `flowpose`: `list_videos` finds videos, `read_first_frames`
  reads a video's scene cuts from a CSV file, and `extract_video` and `extract_videos` compute the
  results and write them into folders.
* `fetch_demo_video` downloads a video on which to try all this, and `fetch_landmark_network` a
  pose network to train.
"""

from flowpose.api.guided import adapt_flow, estimate_flow, filter_pose
from flowpose.api.networks import fetch_demo_video, fetch_landmark_network
from flowpose.api.paper import estimate_finetuned_flow, finetune, load_raft, refine_pose_paper
from flowpose.command.video import extract_video
from flowpose.command.videos import extract_videos
from flowpose.evaluation.metrics.pose import mpjpe, pa_mpjpe
from flowpose.frames.video.search import list_videos
from flowpose.io.storage.shots_file import read_first_frames

__all__ = [
    "adapt_flow",
    "estimate_finetuned_flow",
    "estimate_flow",
    "extract_video",
    "extract_videos",
    "fetch_demo_video",
    "fetch_landmark_network",
    "filter_pose",
    "finetune",
    "list_videos",
    "load_raft",
    "mpjpe",
    "pa_mpjpe",
    "read_first_frames",
    "refine_pose_paper",
]
