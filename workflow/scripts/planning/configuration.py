"""The config of the workflow: the method's settings, and the keys that only the workflow has."""

import os
from collections.abc import Mapping
from typing import Annotated, Any, Literal, Self

from pydantic import AfterValidator, Field, model_validator

from flowpose._utils.validation import Model, expects, make_error
from flowpose.datasets.h36m_names import ACTIVITIES
from flowpose.errors import InputError, check
from flowpose.settings import (
    ALTERNATIVES,
    DEFAULT_DOWNLOADS,
    Count,
    EstimateSettings,
    File,
    Folder,
    Positive,
    Settings,
    SourceOf,
    Text,
    VideoSettings,
    fill_in_step,
    key,
    merge,
)
from flowpose.views.settings import (
    ViewSettings,
    check_for_views,
)
from planning.human36m import PAPER_ESTIMATES
from planning.named_videos import SOURCES, expand_sequences


def _matching(pattern: str, allowed: str, reserved: str | None = None) -> Any:
    """The type of a text that matches a pattern, and is not the reserved word."""

    def refuse_reserved(text: str) -> str:
        if text == reserved:
            raise ValueError(text)
        return text

    return Annotated[str, Field(pattern=pattern), AfterValidator(refuse_reserved), expects(allowed)]


DatasetName = _matching(r"^[A-Za-z0-9_][A-Za-z0-9_ -]*$", "letters, digits, dashes and spaces")
# The table has a row `mean`.
SequenceName = _matching(
    r"^\w[\w. +-]*$",
    'a name of letters, digits, dots, dashes, + and spaces, but not "mean"',
    "mean",
)
DownloadName = _matching(
    r"^[A-Za-z0-9_][A-Za-z0-9_-]*$", 'a name of letters, digits and dashes, but not "logs"', "logs"
)
Export = Literal[
    "table.csv",
    "figure.png",
    "pose.npz",
    "pose.csv",
    "pose.bvh",
    "pose.trc",
    "pose.c3d",
    "pose.mot",
    "pose.coco.json",
    "openpose",
    "flow/flo",
    "flow/kitti",
    "whole_flow/flo",
    "whole_flow/kitti",
    "motion.csv",
    "page.html",
    "overlay.mp4",
    "comparison.html",
    "comparison.mp4",
]
Subject = Literal["S1", "S5", "S6", "S7", "S8", "S9", "S11"]
Action = _matching(
    rf"^({'|'.join(ACTIVITIES)})( \d)?$",
    f"one of {', '.join(ACTIVITIES)}, with or without a number",
)
Views = Annotated[
    list[File], Field(min_length=2), expects("a list of two or more videos, such as [a.mp4, b.mp4]")
]
Camera = Literal["54138969", "55011271", "58860488", "60457274"]


class Download(Model):
    """Where a file or a folder is downloaded from (config/README.md, Downloads)."""

    file: _matching(r"^\w[\w.-]*$", "the name of a file, without its folder") | None = None
    url: _matching(r"^https?://[^/]+/.*[^/]$", "the http or https address of a file") | None = None
    requirement: _matching(r"^[\w.-]+==[\w.+-]+$", "a package as name==version") | None = None
    gdrive: _matching(r"^[\w-]{25,}$", "the last part of a Drive folder's address") | None = None
    sha256: _matching(r"^[0-9a-f]{64}$", "64 hexadecimal digits") | None = None

    @model_validator(mode="after")
    def _check_combination(self) -> Self:
        keys = set(self.model_dump(exclude_none=True))
        whole_files = ({"url"}, {"url", "sha256"}, {"requirement", "sha256"}, {"gdrive"})
        if keys not in whole_files and not ({"file", "sha256"} < keys and "gdrive" not in keys):
            allowed = (
                "url, with or without sha256; or requirement and sha256; or gdrive; "
                "or file and sha256 with url, requirement or both"
            )
            raise make_error([((), f"expected {allowed}")])
        return self


class Keep(Model):
    """Which large files stay after a run."""

    frames: bool = key(True, "`false` deletes `frames.h5` and `crops.h5` after their last use")
    flows: bool = key(
        True,
        "the same for flows. Finetuned weights are always kept, and so are the frames of "
        "`mode: paper`, which are small",
    )


class Published(Model):
    """The paper's results, which the table of `mode: paper` shows beside yours."""

    mpjpe_mm: Annotated[list[Positive], Field(min_length=2, max_length=2)] | None = key(
        None, "the paper's MPJPE before and after, for the table of `mode: paper`"
    )
    epe_px: list[Positive] | None = key(None, "its EPE in each cycle, from 0")


class Human36m(Model):
    """Where the files of Human3.6M are, and which part is used."""

    folder: File = key("data/h36m", "the videos of [Human3.6M](../README.md#human36m)")
    labels_3d: File = key("data/h36m/data_3d_h36m.npz", "VideoPose3D's 3D labels")
    labels_2d: File = key("data/h36m/data_2d_h36m_gt.npz", "its 2D labels")
    raw: dict[str, File] = key(
        {}, "to make both label files, the folder or `.tgz` of each subject's `D3_Positions`"
    )
    joints_2d: Literal[17, 32] = key(17, "17 or 32 joints in labels made from `raw`")
    subjects: Annotated[list[Subject], Field(min_length=1)] = key(["S9", "S11"], "subjects to use")
    actions: Annotated[list[Action], Field(min_length=1)] | None = key(
        None, "actions to use, if not all. `Walking` selects each take, `Walking 1` only that one"
    )
    cameras: Annotated[list[Camera], Field(min_length=1)] = key(["60457274"], "cameras to use")
    as_views: bool = key(
        False, "`true` takes the cameras as [views](../docs/views.md#human36m) of one sequence"
    )
    without_shifted: bool = key(
        False, "`true` leaves out three recordings of S9 whose labels are shifted"
    )

    @model_validator(mode="after")
    def _check_views(self) -> Self:
        if self.as_views and len(set(self.cameras)) < 2:
            raise make_error([(("as_views",), "needs two or more cameras in human36m.cameras")])
        return self


class ThreeDpw(Model):
    """Where the files of 3DPW are, and which part is used."""

    folder: Folder = key(
        "data/3dpw",
        "the folder with `imageFiles` and `sequenceFiles` of [3DPW](../docs/benchmarks.md#3dpw)",
    )
    split: Literal["train", "validation", "test"] = key("test", "`train`, `validation` or `test`")
    videos: Annotated[list[Text], Field(min_length=1)] | None = key(
        None, "videos to use, if not all, such as `[flat_guitar_01]`"
    )


class SequenceEntry(ViewSettings, VideoSettings):
    """A video with its ground truth. The settings that it has replace those of the config."""

    video: File | None = key(None, "a video, or a folder of numbered images")
    views: Views | None = key(
        None,
        "instead of `video`, [several views](../docs/views.md) of one person: videos, or the names "
        "of other sequences",
    )
    truth: Annotated[dict[str, Any], SourceOf("truth", "multiview")] | None = key(
        None,
        "ground truth of the joints, in one of [these formats](../docs/own-estimates.md#formats)",
    )
    true_flow: Annotated[dict[str, Any], SourceOf("true_flow", "files")] | None = key(
        None, "ground truth of the flow"
    )
    subject: Text | None = key(None, "label for the table")
    action: Text | None = key(None, "label for the table")

    @model_validator(mode="after")
    def _check_video(self) -> Self:
        if self.video and self.views:
            raise make_error([(("views",), "video is set, too; set only one of them")])
        if not (self.video or self.views):
            raise make_error([(("video",), "this key must be set")])
        unused = [name for name in ViewSettings.model_fields if getattr(self, name) is not None]
        if unused and not self.views:
            raise make_error([((name,), "no effect without views") for name in unused])
        return self

    def list_replaced_keys(self) -> set[str]:
        """List the keys of the config that this sequence replaces, such as `frames.step`."""
        frames = set(self.frames.model_fields_set)
        for pair in ALTERNATIVES:
            if any(getattr(self.frames, name) for name in pair):
                frames.update(pair)
        shared = {*VideoSettings.model_fields, *ViewSettings.model_fields} - {"frames"}
        return (self.model_fields_set & shared) | {f"frames.{name}" for name in frames}


class Variant(Model):
    """The keys that a row of an ablation changes. They are validated with the whole config."""

    compared_with: Text | None = None
    mode: Any = None
    cycles: Any = None
    estimates: EstimateSettings = Field(default_factory=EstimateSettings)
    flow: Any = None
    finetuning: Any = None
    pose: Any = None
    paper: Any = None

    @model_validator(mode="after")
    def _check_not_empty(self) -> Self:
        if not self.model_fields_set:
            raise make_error([((), "expected the keys that this variant changes")])
        if "estimates" in self.model_fields_set and not self.estimates.model_fields_set:
            problem = "expected pose, keypoints or both; null stands for MediaPipe"
            raise make_error([(("estimates",), problem)])
        return self


class Config(ViewSettings, Settings):
    """A config of flowpose. config/README.md explains its keys."""

    mode: Literal["default", "paper", "both"] = key(
        "default",
        "`default` is our method, and `paper` that of [the authors' code](../docs/paper.md). "
        "[`both`](#both-methods) runs them on the same frames, into one table",
    )
    dataset: DatasetName = key(..., "name of the data set; results are in `results/<dataset>/`")
    video: File | None = key(
        None,
        "one video, or a folder of images. Set this, `videos`, `views`, `sequences`, `human36m` "
        "or `threedpw`",
    )
    videos: File | None = key(None, "a folder of videos")
    views: Views | None = key(
        None, "videos of one person from [several cameras](../docs/views.md) at rest"
    )
    # By now, a table has been replaced by its sequences.
    sequences: dict[SequenceName, SequenceEntry] = key(
        {}, "the name and [keys](#keys-of-a-sequence) of each sequence, or the path of a table"
    )
    # Snakemake also removes the ./ of targets such as ./results/table.csv.
    results: Annotated[Folder, AfterValidator(os.path.normpath)] = key(
        "results", "folder for all results"
    )
    exports: list[Export] = key(
        ["table.csv", "figure.png"],
        "what a run without a target makes: these two, and [further files](../docs/exports.md)",
    )
    cache_folder: _matching(r"^[\w-]+$", "the name of a folder") | None = key(
        None, "a subfolder of each sequence for its HDF5 files and logs"
    )
    windows: Count = key(1, "number of jobs among which the flow of a long video is divided")
    allow_missing: bool = key(False, "`true` leaves out sequences whose files are missing")
    allow_long_run: bool = key(
        False,
        "`true` starts a run that would take [more than a day on a CPU]"
        "(../docs/cluster.md#the-cost-of-a-run)",
    )
    allow_full_disk: bool = key(False, "`true` starts a run that would not fit on the disk")
    ablation: dict[str, Variant] = key({}, "[variants to compare](#ablation)")
    downloads: dict[DownloadName, Download] = key({}, "[files to download](#downloads)")
    keep: Keep = Field(default_factory=Keep)
    published: Published = Field(default_factory=Published)
    human36m: Human36m | None = None
    threedpw: ThreeDpw | None = None

    @classmethod
    def choose_defaults(cls, values: Mapping[str, Any]) -> dict[str, Any]:
        """Add the defaults that the preset has for the workflow.

        Args:
            values: The keys as a user has written them.
        """
        defaults = super().choose_defaults(values)
        if values.get("preset") == "video":
            exports = ["page.html", "motion.csv", "overlay.mp4", "pose.npz", "pose.csv"]
            defaults |= {"dataset": "video", "exports": exports, "cache_folder": "cache"}
        return defaults

    def find_unused_keys(self) -> dict[str, str]:
        """Add the keys that have no effect in the chosen method, or with this data set."""
        unused = super().find_unused_keys()
        if self.mode == "paper" and self.windows != 1:
            unused["windows"] = "no effect in mode: paper"
        if self.mode == "default":
            names = [f"published.{name}" for name in Published.model_fields]
            unused |= dict.fromkeys(names, "no effect without mode: paper")
        if not self.has_views:
            unused |= dict.fromkeys(ViewSettings.model_fields, "no effect without views")
        return self._find_unused_in_benchmark() | self._find_replaced_by_sequences() | unused

    def _find_unused_in_benchmark(self) -> dict[str, str]:
        """List the keys that Human3.6M or 3DPW does not use, with the reasons."""
        unused = {}
        if self.human36m or self.threedpw:
            names = ["intrinsics", "focal_length"]
            unused |= dict.fromkeys(names, "no effect, as the data set has its own intrinsics")
        if self.threedpw and self.person != "largest":
            unused["person"] = "no effect with threedpw, whose labels select the person"
        if self.human36m:
            unused["offset"] = "no effect with human36m, whose cameras are synchronised"
            if self.human36m.raw:
                names = ["human36m.labels_3d", "human36m.labels_2d"]
                unused |= dict.fromkeys(names, "no effect with human36m.raw")
            else:
                unused["human36m.joints_2d"] = "no effect without human36m.raw"
        return unused

    def _find_replaced_by_sequences(self) -> dict[str, str]:
        """List the keys that every sequence replaces by its own."""
        own = [entry.list_replaced_keys() for entry in self.sequences.values()]
        names = set.intersection(*own) if own else ()
        return dict.fromkeys(names, "no effect, as every sequence sets its own")

    @property
    def has_views(self) -> bool:
        """Whether any sequence has several views."""
        of_sequences = any(entry.views for entry in self.sequences.values())
        return of_sequences or bool(self.human36m and self.human36m.as_views)

    def list_estimates(self) -> list[EstimateSettings]:
        """List the estimates of all videos."""
        estimates = []
        for entry in self.sequences.values():
            videos = entry.views or [entry.video]
            # A view that is another sequence has its own entry.
            if entry.video or videos[0] not in self.sequences:
                estimates.append(self.get_estimates(entry))
            estimates += [EstimateSettings() for view in videos[1:] if view not in self.sequences]
        return estimates or [self.estimates]

    def get_estimates(self, entry: SequenceEntry) -> EstimateSettings:
        """Get a sequence's own estimates, or else those of the config.

        Args:
            entry: One of `sequences`.
        """
        return entry.estimates if "estimates" in entry.model_fields_set else self.estimates

    def settings_for(self, entry: Mapping[str, Any]) -> Settings:
        """Combine the config with the keys of a sequence.

        Args:
            entry: The keys that the sequence sets.
        """
        shared = self.model_dump(include=set(Settings.model_fields))
        own = {name: value for name, value in entry.items() if name in VideoSettings.model_fields}
        return Settings.model_validate(fill_in_step(merge(shared, own)))

    def list_downloads(self) -> dict[str, dict[str, str]]:
        """The keys of each download, also of those that every config has."""
        own = {name: item.model_dump(exclude_none=True) for name, item in self.downloads.items()}
        return DEFAULT_DOWNLOADS | own


def names_videos(values: Mapping[str, Any]) -> bool:
    """Tell whether a config says what to work on. If not, it only changes the demo.

    Args:
        values: The keys as a user has written them.
    """
    return any(values.get(name) is not None for name in SOURCES)


def parse_config(values: Mapping[str, Any]) -> Config:
    """Validate a config, and fill in its defaults.

    Args:
        values: The keys as a user has written them, in files or after --config.

    Returns:
        The config. `video`, `videos` or a table have been turned into `sequences`.

    Raises:
        InputError: Keys are unknown, missing or have no effect, or values are not allowed. Each has
            one line.
    """
    config = Config.parse(spell_out(values))
    problem = f"one of {', '.join(SOURCES)} must be set"
    has_videos = config.sequences or config.human36m or config.threedpw
    check(has_videos, "config", problem, "such as --config video=my.mp4")
    if config.has_views:
        check_for_views(config)
    problems = []
    for name, entry in config.sequences.items():
        own = entry.model_dump(exclude_unset=True)
        unused = config.settings_for(own).find_unused_keys()
        problems += [
            f"sequences.{name}.{field}: {unused[field]}"
            for field, value in own.items()
            if field in unused and value is not None
        ]
    if problems:
        raise InputError("\n".join(problems))
    return config


def spell_out(values: Mapping[str, Any]) -> dict[str, Any]:
    """Choose the preset of a config, and list its sequences.

    Args:
        values: The keys as a user has written them.

    Raises:
        InputError: The videos cannot be listed.
    """
    is_own = any(map(values.get, ("video", "videos", "views"))) or "dataset" not in values
    spelled_out = {"preset": "video" if is_own else "none"} | expand_sequences(values)
    estimates = values.get("estimates", {})
    # The short form, with `file`, sets both parts.
    has_parts = isinstance(estimates, Mapping) and "file" not in estimates
    if values.get("human36m") is not None and has_parts:
        spelled_out["estimates"] = PAPER_ESTIMATES | estimates
    return spelled_out
