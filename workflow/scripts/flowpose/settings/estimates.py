"""The parts in `estimators`: the files of other tools. Their keys come from their readers."""

from dataclasses import dataclass
from functools import cache
from typing import Annotated, Any, Literal, Self

from pydantic import (
    AfterValidator,
    GetCoreSchemaHandler,
    create_model,
    model_validator,
)
from pydantic_core import CoreSchema

from flowpose._utils.validation import Model, make_error
from flowpose.formats import FILE_KEYS, FOLDER_KEYS, FORMATS, PoseAxes
from flowpose.settings.fields import (
    File,
    FilePattern,
    Folder,
    FolderPattern,
    Index,
    Person,
    Text,
    key,
)

# The keys of formats that are neither paths nor any text.
_OTHER_TYPES = {
    "idx": Index,
    "person_id": Index,
    "person": Person,
    "axes": PoseAxes,
}


@dataclass(frozen=True)
class SourceOf:
    """Annotates the source of an input: a `format`, with the keys that its reader takes.

    Attributes:
        kind: The kind of input, such as "pose".
        default: The format that is assumed if none is given.
        is_for_all: Whether it serves all sequences, so that its paths may have placeholders.
            Those of estimates always may.
    """

    kind: str
    default: str | None = None
    is_for_all: bool = False

    def __get_pydantic_core_schema__(self, type_: Any, handler: GetCoreSchemaHandler) -> CoreSchema:
        return AfterValidator(self._validate).__get_pydantic_core_schema__(type_, handler)

    def __get_pydantic_json_schema__(self, *_: Any) -> dict[str, Any]:
        names = FORMATS[self.kind]
        return {"anyOf": [_build_source(self, name).model_json_schema() for name in names]}

    def _validate(self, source: dict[str, Any]) -> dict[str, Any]:
        name, names = source.get("format", self.default), list(FORMATS[self.kind])
        if name not in names:
            raise make_error([(("format",), f"expected one of {', '.join(names)}, found {name!r}")])
        return _build_source(self, name).model_validate(source).model_dump(exclude_none=True)


@cache
def _build_source(source: SourceOf, name: str) -> type[Model]:
    """Make the model of a format from the parameters of its reader."""
    reader = FORMATS[source.kind][name]
    has_placeholders = source.is_for_all or source.kind in EstimateSettings.model_fields
    types: dict[str, Any] = {
        **dict.fromkeys(FILE_KEYS, FilePattern if has_placeholders else File),
        **dict.fromkeys(FOLDER_KEYS, FolderPattern if has_placeholders else Folder),
        **_OTHER_TYPES,
    }
    fields: dict[str, Any] = {"format": (Literal[name], name if name == source.default else ...)}
    fields |= {parameter: types.get(parameter, Text) for parameter in reader.required}
    fields |= {
        parameter: (types.get(parameter, Text) | None, None) for parameter in reader.optional
    }
    return create_model(name, __base__=Model, **fields)


class EstimateSettings(Model):
    """The files of other tools' estimates. What is left out comes from MediaPipe."""

    pose: Annotated[dict[str, Any], SourceOf("pose")] | None = key(
        None,
        "the 3D pose, in one of [these formats](../docs/own-estimates.md#formats). Paths may have "
        "[placeholders](#estimates-of-many-sequences), such as `{sequence}`",
    )
    keypoints: Annotated[dict[str, Any], SourceOf("keypoints")] | None = key(
        None,
        "the 2D keypoints. MediaPipe provides whichever of the two is `null`",
    )

    @model_validator(mode="before")
    @classmethod
    def _spell_out(cls, values: Any) -> Any:
        """Expand the short forms for one tool: MediaPipe, people.h5, or METRO with DCPose."""
        if not isinstance(values, dict) or "file" not in values:
            return values
        source = {"format": "mediapipe"} | values
        if source["format"] == "metro":
            file = {"file": source.pop("keypoints")} if "keypoints" in source else {}
            return {"pose": source, "keypoints": {"format": "dcpose"} | file}
        return {"pose": source, "keypoints": source}

    @classmethod
    def __get_pydantic_json_schema__(cls, schema: CoreSchema, handler: Any) -> dict[str, Any]:
        return {"anyOf": [handler(schema), {"type": "object", "required": ["file"]}]}

    @model_validator(mode="after")
    def _check_keypoints(self) -> Self:
        if self.pose and self.pose["format"] == "motionbert" and not self.keypoints:
            example = "{format: coco, file: alphapose-results.json}"
            problem = f"motionbert needs the keypoints that it has lifted, such as {example}"
            raise make_error([(("keypoints",), problem)])
        return self

    @property
    def run_tracker(self) -> bool:
        """Whether MediaPipe has to run, because a part is left out."""
        return not (self.pose and self.keypoints)

    @property
    def may_have_several_people(self) -> bool:
        """Whether flowpose's own tracks or the keypoints may have people to choose from."""
        if not self.pose or not self.keypoints or self.pose["format"] == "people":
            return True
        of_one_person = ("dcpose", "mediapipe", "npz", "people_3dpw", "videopose3d")
        return self.keypoints["format"] not in of_one_person

    @property
    def are_tracked(self) -> bool:
        """Whether all estimates come from flowpose's own tracker, in this run or an earlier one."""
        sources = filter(None, (self.pose, self.keypoints))
        return all(source["format"] in ("people", "people_3dpw", "none") for source in sources)
