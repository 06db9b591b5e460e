"""All settings of flowpose: the keys of a config file, and the arguments of the Python API.

Each key is defined once, as a field of a pydantic model with its type, default and description.
`make docs` generates the JSON schema and docs/reference/config.md from these models. The keys
that only the Snakemake workflow has are in planning/configuration.py.

The modules, in the order in which a video is processed:

- `video`: which frames and which person are processed, and the camera.
- `estimates`: where the initial 3D pose and the 2D keypoints come from.
- `flow` and `flow_kinds`: the optical flow estimator, and how it is finetuned.
- `pose`: how each algorithm refines the pose.
- `extraction`: the options of the command `flowpose` and of `video_poses`.

These build on `fields` (types of values), `merging` (combining nested settings), `parts` (the
built-in presets, which are named groups of settings such as `flows.raft`) and `downloads`.

The workflow reruns a job when the value of one of its settings changes, but not when the code of
this package is edited. So this package must not contain any computation that affects results.
"""

# Every name that is imported here is offered to other packages.
# ruff: noqa: F401
from flowpose._utils.validation import Model
from flowpose.settings.downloads import DEFAULT_DOWNLOADS, DETECTOR, DOWNLOADS, LANDMARKS
from flowpose.settings.estimates import (
    ESTIMATE_KINDS,
    EstimateSettings,
    PoseModelSettings,
    SourceOf,
)
from flowpose.settings.extraction import Export, ExtractionSettings
from flowpose.settings.fields import Count, FilePath, FolderPath, Positive, Text
from flowpose.settings.flow import FinetuningSettings, FlowSettings, is_checkpoint_name
from flowpose.settings.functions import TermSettings
from flowpose.settings.merging import fill_in_step, merge
from flowpose.settings.pose import (
    EnergySettings,
    FilterSettings,
    PaperSettings,
    PaperWeights,
    PoseSettings,
)
from flowpose.settings.video import ALTERNATIVES, FrameSettings, VideoSettings
