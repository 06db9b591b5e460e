"""The config of the workflow, with the keys for several views."""

from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Any, ClassVar, Self

from pydantic import Field, field_validator, model_validator

from flowpose._utils.validation import expects, make_error
from flowpose.errors import check
from flowpose.settings import EstimateSettings, File, key
from flowpose.views.settings import ViewSettings, check_for_views, name_views
from planning import configuration
from planning.configuration import SequenceName
from planning.named_videos import sequence_name

Views = Annotated[
    list[File], Field(min_length=2), expects("a list of two or more videos, such as [a.mp4, b.mp4]")
]


class Human36m(configuration.Human36m):
    """Where the files of Human3.6M are, and which part is used."""

    as_views: bool = key(
        False, "`true` uses the cameras as [views](../docs/views.md#human36m) of one sequence"
    )

    @model_validator(mode="after")
    def _check_views(self) -> Self:
        if self.as_views and len(set(self.cameras)) < 2:
            raise make_error([(("as_views",), "needs two or more cameras in human36m.cameras")])
        return self


class SequenceEntry(ViewSettings, configuration.SequenceEntry):
    """A video or several views, with their ground truth and their own settings."""

    video: File | None = key(None, "a video, or a folder of numbered images")
    views: Views | None = key(
        None,
        "instead of `video`, [several views](../docs/views.md) of one person: videos, or the names "
        "of other sequences",
    )

    @field_validator("views", mode="before")
    @classmethod
    def _read_cell(cls, views: Any) -> Any:
        return _split_cell(views) if isinstance(views, str) and views != "null" else views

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
        """Add the keys of views that this sequence replaces."""
        own = self.model_fields_set & ViewSettings.model_fields.keys()
        return super().list_replaced_keys() | own


class Config(ViewSettings, configuration.Config):
    """A config of flowpose. config/README.md explains its keys."""

    SOURCES: ClassVar[tuple[str, ...]] = (
        "video",
        "videos",
        "views",
        "sequences",
        "human36m",
        "threedpw",
    )

    views: Views | None = key(
        None, "videos of one person from [several static cameras](../docs/views.md)"
    )
    sequences: dict[SequenceName, SequenceEntry] = configuration.Config.model_fields["sequences"]
    human36m: Human36m | None = None

    @classmethod
    def spell_out(cls, values: Mapping[str, Any]) -> dict[str, Any]:
        """Also turn `views` into a sequence."""
        spelled_out = super().spell_out(values)
        # The model checks other values.
        if isinstance(views := values.get("views"), list | tuple) and len(views) > 1:
            paths = [str(Path(str(view)).expanduser()) for view in views]
            spelled_out["sequences"] = {_join_names(paths): {"views": paths}}
        return spelled_out

    @classmethod
    def name_row(cls, cells: Mapping[str, str]) -> str:
        """Name a row of a table of sequences after its video or its views."""
        if "views" in cells:
            return _join_names(_split_cell(cells["views"]))
        return super().name_row(cells)

    @classmethod
    def parse(cls, values: Mapping[str, Any]) -> Self:
        """Also refuse the methods and the variants that cannot use several views."""
        config = super().parse(values)
        if config.has_views:
            check_for_views(config)
            for name, variant in config.ablation.items():
                has_estimates = "estimates" in variant.model_fields_set
                check(not has_estimates, f"ablation.{name}.estimates", "not possible with views")
        return config

    @property
    def has_views(self) -> bool:
        """Whether any sequence has several views."""
        of_sequences = any(entry.views for entry in self.sequences.values())
        return of_sequences or bool(self.human36m and self.human36m.as_views)

    def find_unused_keys(self) -> dict[str, str]:
        """Add the keys of views that have no effect."""
        unused = super().find_unused_keys()
        if not self.has_views:
            unused |= dict.fromkeys(ViewSettings.model_fields, "no effect without views")
        elif self.human36m:
            unused["offset"] = "no effect with human36m, whose cameras are synchronised"
        return unused

    def list_estimates(self) -> list[EstimateSettings]:
        """List the estimates of all videos. Those of a sequence are for its first view."""
        estimates = []
        for entry in self.sequences.values():
            videos = entry.views or [entry.video]
            # A view that is another sequence has its own entry.
            if entry.video or videos[0] not in self.sequences:
                estimates.append(self.get_estimates(entry))
            estimates += [EstimateSettings() for view in videos[1:] if view not in self.sequences]
        return estimates or [self.estimates]


def _split_cell(cell: str) -> list[str]:
    """Read a cell of a table, such as `[a.mp4, b.mp4]`."""
    return [view.strip(" \"'") for view in cell.strip("[]").split(",")]


def _join_names(views: list[str]) -> str:
    """Name a sequence after its views."""
    return "+".join(map(sequence_name, name_views(views)))
