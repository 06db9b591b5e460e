"""The built-in presets (named groups of settings), and the defaults for a user's own video.

For example, the flow preset "raft-int8" runs RAFT with 6 iterations in 8-bit integers. Other
presets configure the pose estimator, the finetuning and the pose refinement. A user defines a
method by choosing one preset for each of these steps, and the code calls these choices the method's
`parts`. Each preset below lists only the settings that differ from the defaults.
"""

from typing import Any

# Selecting this name instead of a preset skips a processing step, as in `finetuning: none`.
NONE = "none"

ESTIMATORS: dict[str, dict[str, Any]] = {"mediapipe": {}}
FLOWS: dict[str, dict[str, Any]] = {
    "raft": {},
    "raft-int8": {"iterations": 6, "precision": "int8"},
    "raft-exact": {"inference": "exact", "precision": "float32"},
    "dis": {"model": "dis"},
}
_WITH_IMAGES = {"weights": {"photometric": 1}, "learning_rate": 6e-4}
FINETUNINGS: dict[str, dict[str, Any]] = {
    "fast": {},
    "exact": {"mode": "exact"},
    # flowpose's own loss, and its control without the pose's motion (docs/explanations/images.md).
    "pose-and-images": _WITH_IMAGES,
    "images-only": {**_WITH_IMAGES, "target": "initial_flow"},
    # Control experiments, which run the same cycles without any optimiser step.
    "no-steps": {"max_steps": 0},
    "exact-no-steps": {"mode": "exact", "max_steps": 0},
}
# The refinement presets are grouped by algorithm, because each algorithm has different keys.
REFINEMENTS: dict[str, dict[str, dict[str, Any]]] = {
    "filter": {"gaussian": {}, "savitzky-golay": {"filter": "savitzky_golay"}},
    "paper": {"paper": {}, "paper-without-flow": {"weights": {"flow": 0}}},
    "guided": {
        "guided": {},
        "guided-sparse": {"flow": "sparse"},
        "guided-without-flow": {"repair": False, "follow_flow": False},
    },
}

# The defaults for a user's own video. Fast motion needs a high frame rate.
OWN_VIDEO = {"crop": "person", "frames": {"first": 0, "rate": 30, "max_side": 320}}
# The default limit on the number of people at a time whose poses are refined.
MAX_PEOPLE = 5
# The flow of a larger video is computed at this longer side.
WORKING_SIDE_PX = 1024
# The export `denseflow` clips the flow to ± this value, as the tool denseflow does.
DENSEFLOW_BOUND_PX = 20.0
# The memory reserved for each process that works on a data set with the default presets.
WORKER_MB = 1000
# The default method for a user's own video: it is fast, and needs no PyTorch.
OWN_VIDEO_METHOD = {"algorithm": "guided", "flow": "dis", "refinement": "guided-sparse"}
# The default presets of the paper's method, in both the workflow and the Python API.
PAPER_METHOD: dict[str, Any] = {
    "estimator": "mediapipe",
    "flow": "raft",
    "finetuning": "fast",
    "refinement": "paper",
    "cycles": 2,
}
