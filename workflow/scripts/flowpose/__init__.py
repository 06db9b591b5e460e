"""flowpose: optical flow and 3D human pose from one video, each improved by the other.

`video_poses` gives everybody's pose, and `video_flow` the flow. Both need little memory. A `Clip`
is one person, for experiments with the methods. Its frames and flows take about 2 GB a minute.
`flowpose.steps` has the single steps, and `flowpose.settings` the classes of the settings.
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
    from flowpose.people.person import Person as Person
    from flowpose.types.pose import Pose as Pose

# Names are imported on first use, because Snakemake plans without NumPy.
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
    "InputError": "errors",
}
__all__ = list(_MODULES)


def __getattr__(name: str) -> Any:
    if name in ("settings", "steps"):
        return import_module(f"flowpose.{name}")
    if name not in _MODULES:
        raise AttributeError(f"module 'flowpose' has no attribute {name!r}")
    return getattr(import_module(f"flowpose.{_MODULES[name]}"), name)


def __dir__() -> list[str]:
    return [*__all__, "settings", "steps"]
