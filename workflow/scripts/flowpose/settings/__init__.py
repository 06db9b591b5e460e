"""The settings of the method: the keys of a config, and the arguments of the Python API.

Each key is defined once, in the module of its subject, with its type, its default and its meaning.
`make docs` generates the JSON schema and config/README.md from them. planning/configuration.py adds
the keys that only the workflow has.

A job runs again if the value of one of its keys changes. An edit of this package itself repeats
nothing. So keep all computations out of it.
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
from flowpose.settings.fields import Count, FilePath, FolderPath, Positive, Text, key
from flowpose.settings.flow import FinetuningSettings, FlowSettings, is_checkpoint_name
from flowpose.settings.merging import fill_in_step, merge
from flowpose.settings.pose import (
    EnergySettings,
    FilterSettings,
    PaperSettings,
    PaperWeights,
    PoseSettings,
    TermSettings,
)
from flowpose.settings.video import ALTERNATIVES, FrameSettings, VideoSettings
