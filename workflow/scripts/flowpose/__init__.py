"""Estimate optical flow and 3D human pose from a video, and use each to improve the other.

Two functions process a whole video, and need little memory:

* `video_poses` estimates the 3D pose of every person.
* `video_flow` estimates the optical flow, guided by these poses.

For experiments with the methods, a `Clip` holds one person's frames and initial pose estimate. Its
frames and flows stay in memory, which takes about 2 GB per minute of video.

* `refine_pose` refines the pose with flowpose's guided method, which trains nothing.
* `bootstrap` runs the method of the paper "Bootstrapping Human Optical Flow and Pose" (Arko et al.,
  2022), which finetunes a flow network on the clip.
* `evaluate` compares the results with ground truth.

`load` opens the results of a study, or those of the command `flowpose` for a video.

`flowpose.steps` offers the single processing steps of both methods, `flowpose.losses` the paper's
energy as a PyTorch loss, and `flowpose.settings` the classes of the settings. docs/reference/api.md
is the reference.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

__version__ = "0.1.0"

if TYPE_CHECKING:
    from flowpose import settings as settings
    from flowpose import steps as steps
    from flowpose.api.clip import Clip as Clip
    from flowpose.api.evaluation import evaluate as evaluate
    from flowpose.api.flows import OpticalFlow as OpticalFlow
    from flowpose.api.guided import refine_pose as refine_pose
    from flowpose.api.paper import Cycles as Cycles
    from flowpose.api.paper import bootstrap as bootstrap
    from flowpose.api.pose_result import VideoPoses as VideoPoses
    from flowpose.api.video_flow import video_flow as video_flow
    from flowpose.api.video_poses import video_poses as video_poses
    from flowpose.errors import InputError as InputError
    from flowpose.loading.folders import load as load
    from flowpose.loading.result import Result as Result
    from flowpose.loading.study import Study as Study
    from flowpose.people.person import Person as Person
    from flowpose.types.pose import Pose as Pose

# The module that defines each public name. A module is imported only when its name is first used,
# because Snakemake imports this package in an environment that may lack NumPy.
_MODULES = {
    "video_poses": "api.video_poses",
    "VideoPoses": "api.pose_result",
    "Person": "people.person",
    "video_flow": "api.video_flow",
    "OpticalFlow": "api.flows",
    "Clip": "api.clip",
    "refine_pose": "api.guided",
    "Pose": "types.pose",
    "bootstrap": "api.paper",
    "Cycles": "api.paper",
    "evaluate": "api.evaluation",
    "load": "loading.folders",
    "Study": "loading.study",
    "Result": "loading.result",
    "InputError": "errors",
}
__all__ = list(_MODULES)


def __getattr__(name: str) -> Any:
    """Import a public name or a public submodule when it is first used."""
    if name in ("losses", "settings", "steps"):
        return import_module(f"flowpose.{name}")
    if name not in _MODULES:
        raise AttributeError(f"module 'flowpose' has no attribute {name!r}")
    return getattr(import_module(f"flowpose.{_MODULES[name]}"), name)


def __dir__() -> list[str]:
    return [*__all__, "settings", "steps"]
