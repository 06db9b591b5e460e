"""The parts in `estimators`: the models of other tools, or their files."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from typing import Annotated, Any, Literal, Self, get_args

from pydantic import AfterValidator, Field, GetCoreSchemaHandler, create_model, model_validator
from pydantic.json_schema import SkipJsonSchema, WithJsonSchema
from pydantic_core import CoreSchema

from flowpose._utils.validation import Model, expects, make_error
from flowpose.formats import FILE_KEYS, FOLDER_KEYS, FORMATS, PoseAxes, SkeletonName
from flowpose.settings.fields import Count, FilePath, FolderPath, Index, Text, key

ESTIMATE_KINDS = ("pose", "keypoints")

# The workflow fills in their placeholders, such as {sequence}.
FilePattern = Annotated[
    str,
    Field(pattern=r"^([^{}]|\{\w+\})+$"),
    expects("a path with braces only around placeholders, such as {sequence}"),
]
FolderPattern = Annotated[
    str,
    Field(pattern=r"^([^{}]|\{\w+\})*([^{}/]|\{\w+\})$"),
    expects("a folder without a trailing slash, and with braces only around placeholders"),
]
PoseError = Annotated[float, Field(ge=1, le=500), expects("an error in mm, from 1 to 500")]


class FileFrames(Model):
    """Which frames of the video a file has: its number n is the frame `first + n * step`."""

    first: Annotated[int, expects("an integer")] = 0
    step: Count = 1


# The keys of formats that are neither paths nor any text.
_OTHER_TYPES = {
    "person_id": Index,
    "axes": PoseAxes,
    # The schema of a source is inserted into that of the config, so it can have no references.
    "frames": Annotated[FileFrames, WithJsonSchema(FileFrames.model_json_schema())],
}


class PoseModelSettings(Model):
    """A function that estimates a pose, keypoints or both (docs/own-model.md)."""

    model: Annotated[
        Annotated[str, Field(pattern=r"^[^{}]+\.py:\w+$")] | SkipJsonSchema[Callable[..., Any]],
        expects("FILE.py:FUNCTION, such as my_model.py:build"),
    ] = key(..., "the function that builds the model, such as `my_model.py:build`")
    skeleton: Annotated[
        SkeletonName | Annotated[list[Text], Field(min_length=1)],
        expects(f"one of {', '.join(get_args(SkeletonName))}, or a list of names of joints"),
    ] = key(
        ...,
        "the model's joints: a skeleton's name, or [a list of joint "
        "names](own-estimates.md#from-any-other-tool)",
    )
    axes: PoseAxes | None = key(None, "the [coordinate axes](own-estimates.md#axes) of the pose")
    boxes: bool = key(False, "`true` also gives the model [the person's box](#boxes) in each frame")
    only_used_frames: bool = key(
        False, "`true` gives the model only the frames that the config key `frames` selects"
    )
    gpu: bool = key(True, "`false` runs the model on the CPU, and leaves the GPU to other jobs")
    weights: FilePath | None = key(
        None, "a file or a folder, whose path is passed as in `build(device, weights)`"
    )
    files: list[FilePath] = key([], "further files or folders that the model reads")
    conda: FilePath | None = key(
        None, "the file of a [conda environment](#an-environment-of-its-own) for the model"
    )

    @property
    def call(self) -> tuple[object, ...]:
        """What decides the model's output. Sources that agree in this share one run."""
        return self.model, self.weights, self.boxes, self.only_used_frames


@dataclass(frozen=True)
class SourceOf:
    """Annotates the source of an input: a `format`, with the keys that its reader takes.

    An estimate may have the keys of `PoseModelSettings` instead.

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
        forms = [_build_source(self, name) for name in FORMATS[self.kind]]
        if self.kind in ESTIMATE_KINDS:
            forms.append(PoseModelSettings)
        return {"anyOf": [form.model_json_schema() for form in forms]}

    def _validate(self, source: dict[str, Any]) -> dict[str, Any]:
        if "model" in source and self.kind in ESTIMATE_KINDS:
            # Unlike `model_dump`, this passes on a callable as it is.
            return dict(PoseModelSettings.model_validate(source))
        name, names = source.get("format", self.default), list(FORMATS[self.kind])
        if name not in names:
            raise make_error([(("format",), f"expected one of {', '.join(names)}, found {name!r}")])
        return _build_source(self, name).model_validate(source).model_dump(exclude_none=True)


@cache
def _build_source(source: SourceOf, name: str) -> type[Model]:
    """Make the model of a format from the parameters of its reader."""
    reader = FORMATS[source.kind][name]
    has_placeholders = source.is_for_all or source.kind in ESTIMATE_KINDS
    types: dict[str, Any] = {
        **dict.fromkeys(FILE_KEYS, FilePattern if has_placeholders else FilePath),
        **dict.fromkeys(FOLDER_KEYS, FolderPattern if has_placeholders else FolderPath),
        **_OTHER_TYPES,
    }
    fields: dict[str, Any] = {"format": (Literal[name], name if name == source.default else ...)}
    fields |= {parameter: types.get(parameter, Text) for parameter in reader.required}
    fields |= {
        parameter: (types.get(parameter, Text) | None, None) for parameter in reader.optional
    }
    return create_model(name, __base__=Model, **fields)


class EstimateSettings(Model):
    """Other tools' models or files. What is left out comes from MediaPipe."""

    pose: Annotated[dict[str, Any], SourceOf("pose")] | None = key(
        None,
        "the 3D pose: [a model](../docs/own-model.md), or a file in one of "
        "[these formats](../docs/own-estimates.md#formats). Paths may have "
        "[placeholders](#estimates-of-many-sequences), such as `{sequence}`",
    )
    keypoints: Annotated[dict[str, Any], SourceOf("keypoints")] | None = key(
        None, "the 2D keypoints, given like `pose`. MediaPipe provides whichever is `null`"
    )
    error_mm: PoseError | None = key(
        None,
        "the [typical MPJPE](../docs/own-estimates.md#the-error-of-your-pose) of the pose in mm. "
        "The smaller the error, the less the guided method changes another tool's pose. The "
        "default is 60, or 110 for MediaPipe's pose and for a pose lifted from keypoints alone",
    )

    @model_validator(mode="before")
    @classmethod
    def _spell_out(cls, values: Any) -> Any:
        """Expand the short forms for one tool: a model, a file, or METRO with DCPose."""
        if not isinstance(values, dict) or not {"file", "model"} & values.keys():
            return values
        source = dict(values) if "model" in values else {"format": "mediapipe"} | values
        estimator = {"error_mm": source.pop("error_mm", None), "pose": source, "keypoints": source}
        if source.get("format") == "metro":
            file = {"file": source.pop("keypoints")} if "keypoints" in source else {}
            estimator["keypoints"] = {"format": "dcpose", "frames": source.get("frames")} | file
        return estimator

    @classmethod
    def __get_pydantic_json_schema__(cls, schema: CoreSchema, handler: Any) -> dict[str, Any]:
        short_forms = [{"type": "object", "required": [name]} for name in ("file", "model")]
        return {"anyOf": [handler(schema), *short_forms]}

    @model_validator(mode="after")
    def _check_boxes(self) -> Self:
        # The boxes are of the tracker's people, and other keypoints number the people anew.
        pose_has_boxes = self.pose and self.pose.get("boxes")
        if pose_has_boxes and self.keypoints and not self.keypoints.get("boxes"):
            problem = "the pose model has boxes: true, so the keypoints need the same boxes"
            raise make_error([(("keypoints",), f"{problem} (set boxes: true, or omit keypoints)")])
        return self

    @property
    def models(self) -> dict[str, PoseModelSettings]:
        """The model of "pose" and that of "keypoints", where these are not files."""
        sources = {kind: getattr(self, kind) or {} for kind in ESTIMATE_KINDS}
        return {
            kind: PoseModelSettings(**keys) for kind, keys in sources.items() if "model" in keys
        }

    @property
    def may_have_several_people(self) -> bool:
        """Whether its keypoints may have people to choose from."""
        name = (self.keypoints or {}).get("format")
        return not (name and FORMATS["keypoints"][name].is_single)

    @property
    def has_boxes(self) -> bool:
        """Whether one of its models gets the boxes of flowpose's tracker."""
        return any(model.boxes for model in self.models.values())

    @property
    def needs_tracks(self) -> bool:
        """Whether the tracker gives the boxes, the pose or the keypoints."""
        return self.has_boxes or not (self.pose and self.keypoints)

    @property
    def has_single_pose(self) -> bool:
        """Whether its pose comes from a model that gets no boxes, and gives no keypoints.

        Nothing can then tell that model whose pose is wanted.
        """
        pose, keypoints = map(self.models.get, ESTIMATE_KINDS)
        return bool(pose and not pose.boxes and not (keypoints and keypoints.call == pose.call))

    @property
    def are_tracked(self) -> bool:
        """Whether all estimates come from flowpose's own tracker, in this run or an earlier one."""
        sources = filter(None, (self.pose, self.keypoints))
        return all(source.get("format") in ("people", "people_3dpw", "none") for source in sources)
