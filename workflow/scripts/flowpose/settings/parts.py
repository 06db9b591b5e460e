"""The built-in parts of methods, by their names. Each lists how it differs from the defaults."""

from typing import Any

# A method leaves out a step if it picks this name for the step's part.
NONE = "none"

ESTIMATORS: dict[str, dict[str, Any]] = {"mediapipe": {}}
FLOWS: dict[str, dict[str, Any]] = {
    "raft": {},
    "raft-int8": {"iterations": 6, "precision": "int8"},
    "raft-exact": {"inference": "exact", "precision": "float32"},
    "dis": {"model": "dis"},
}
FINETUNINGS: dict[str, dict[str, Any]] = {
    "fast": {},
    "exact": {"mode": "exact"},
    # The controls, which run the same cycles without a step of training.
    "no-steps": {"max_steps": 0},
    "exact-no-steps": {"mode": "exact", "max_steps": 0},
}
# A refinement belongs to one algorithm, because each algorithm has other keys.
REFINEMENTS: dict[str, dict[str, dict[str, Any]]] = {
    "filter": {"gaussian": {}, "savitzky-golay": {"filter": "savitzky_golay"}},
    "paper": {"paper": {}, "paper-without-flow": {"weights": {"flow": 0}}},
    "guided": {
        "guided": {},
        "guided-sparse": {"flow": "sparse"},
        "guided-without-flow": {"repair": False, "follow_flow": False},
    },
}

# The defaults for a user's own video. Fast motion needs a high rate.
OWN_VIDEO = {"crop": "person", "frames": {"first": 0, "rate": 30, "max_side": 320}}
# The poses of this many people are refined, unless the user says otherwise.
MAX_PEOPLE = 5
# The flow of a larger video is computed at this longer side.
WORKING_SIDE_PX = 1024
# The JPEGs of denseflow clip the flow to this. It is the bound of MMAction2's data sets.
DENSEFLOW_BOUND_PX = 20.0
# The memory that a worker of a data set gets with the default parts.
WORKER_MB = 1000
# This method is fast, and needs no PyTorch.
OWN_VIDEO_METHOD = {"algorithm": "guided", "flow": "dis", "refinement": "guided-sparse"}
# The default parts of the paper's method, in the workflow and in Python.
PAPER_METHOD: dict[str, Any] = {
    "estimator": "mediapipe",
    "flow": "raft",
    "finetuning": "fast",
    "refinement": "paper",
    "cycles": 2,
}
