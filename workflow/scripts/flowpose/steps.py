"""Public functions that run single processing steps, for building a pipeline of your own.

* Improving flow and pose with each other, without training: `estimate_flow` computes an initial
  optical flow, `flowpose.refine_pose` refines the pose with it, and `adapt_flow` improves the flow
  with that pose.
* The paper's method: `load_raft` loads the flow network, `finetune` trains it on a clip,
  `estimate_finetuned_flow` runs the trained network, and `refine_pose_paper` optimises the pose.
  `save_raft` writes the network for code that is built on the original RAFT.
* Evaluation: `filter_pose` smooths a pose as a simple baseline, and `mpjpe` and `pa_mpjpe` measure
  a pose's error.
* The steps of the command-line tool `flowpose`: `list_videos` finds videos, `read_first_frames`
  reads a video's scene cuts from a CSV file, and `extract_video` and `extract_videos` compute the
  results and write them into folders. `report_finished` tells whether a folder is up to date.
* `fetch_demo_video` downloads a video on which to try all this, and `fetch_landmark_network` a
  pose network to train.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from flowpose.api.guided import adapt_flow as adapt_flow
    from flowpose.api.guided import estimate_flow as estimate_flow
    from flowpose.api.guided import filter_pose as filter_pose
    from flowpose.api.networks import fetch_demo_video as fetch_demo_video
    from flowpose.api.networks import fetch_landmark_network as fetch_landmark_network
    from flowpose.api.paper import estimate_finetuned_flow as estimate_finetuned_flow
    from flowpose.api.paper import finetune as finetune
    from flowpose.api.paper import load_raft as load_raft
    from flowpose.api.paper import refine_pose_paper as refine_pose_paper
    from flowpose.api.paper import save_raft as save_raft
    from flowpose.api.pose_errors import mpjpe as mpjpe
    from flowpose.api.pose_errors import pa_mpjpe as pa_mpjpe
    from flowpose.command.finished import report_finished as report_finished
    from flowpose.command.video import extract_video as extract_video
    from flowpose.command.videos import extract_videos as extract_videos
    from flowpose.frames.video.search import list_videos as list_videos
    from flowpose.io.storage.shots_file import read_first_frames as read_first_frames

# A module is imported only when its function is first used, so that the command starts quickly.
_MODULES = {
    "adapt_flow": "api.guided",
    "estimate_flow": "api.guided",
    "filter_pose": "api.guided",
    "fetch_demo_video": "api.networks",
    "fetch_landmark_network": "api.networks",
    "estimate_finetuned_flow": "api.paper",
    "finetune": "api.paper",
    "load_raft": "api.paper",
    "refine_pose_paper": "api.paper",
    "save_raft": "api.paper",
    "report_finished": "command.finished",
    "extract_video": "command.video",
    "extract_videos": "command.videos",
    "mpjpe": "api.pose_errors",
    "pa_mpjpe": "api.pose_errors",
    "list_videos": "frames.video.search",
    "read_first_frames": "io.storage.shots_file",
}
__all__ = sorted(_MODULES)


def __getattr__(name: str) -> Any:
    """Import a public function when it is first used."""
    if name not in _MODULES:
        raise AttributeError(f"module 'flowpose.steps' has no attribute {name!r}")
    return getattr(import_module(f"flowpose.{_MODULES[name]}"), name)


def __dir__() -> list[str]:
    return __all__
