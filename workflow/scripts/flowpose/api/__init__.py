"""The core of the public API: the stages of the workflow for one video, chained in memory.

Settings are the keys of a config (config/README.md), with the same names and defaults. The pose
needs little memory. But the frames and dense flows of a minute take about 2 GB: use the workflow
for long videos. In the examples, `video` is the demo's clip, and `weights` is a checkpoint of the
small RAFT.

Each application adds its part in its own api.py. `import flowpose` gives all names.
"""

from typing import Any

import flowpose
from flowpose.api.clip import Clip, estimate_pose
from flowpose.api.steps import adapt_flow, estimate_flow, finetune, refine_pose

__all__ = ["Clip", "adapt_flow", "estimate_flow", "estimate_pose", "finetune", "refine_pose"]


def __getattr__(name: str) -> Any:
    """Give the other public names too, such as `process_video`."""
    if name not in flowpose.__all__:
        raise AttributeError(f"module 'flowpose.api' has no attribute {name!r}")
    return getattr(flowpose, name)
