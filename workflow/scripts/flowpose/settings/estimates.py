"""Settings that say where the initial 3D pose and the 2D keypoints come from.

Each of the two can be read from another tool's file, or computed by a user's model. By default,
both come from flowpose's built-in tracker, which uses MediaPipe. The config lists named groups of
these settings under the key `estimators`.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from typing import Annotated, Any, Literal, Self, get_args

from pydantic import AfterValidator, Field, GetCoreSchemaHandler, create_model, model_validator
from pydantic.json_schema import SkipJsonSchema, WithJsonSchema
from pydantic_core import CoreSchema

from flowpose._utils.validation import Model, expects, make_error
from flowpose.formats import FILE_KEYS, FOLDER_KEYS, FORMATS, PoseAxes, SkeletonName
from flowpose.settings.fields import Count, FilePath, FolderPath, Index, Text

ESTIMATE_KINDS = ("pose", "keypoints")

# Paths that may contain placeholders such as {sequence}, which the workflow fills in.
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
    """The settings that map the entries of a pose or keypoint file to the frames of the video.

    Entry n of the file belongs to frame `first + n * step` of the video. For example, `first: 1,
    step: 5` means that the file has entries for the frames 1, 6, 11 and so on.

    Attributes:
        first: The frame of the video, counted from 0, to which entry 0 belongs.
        step: The number of video frames between two entries.
    """

    first: Annotated[int, expects("an integer")] = 0
    step: Count = 1


# The types of those keys of file formats whose values are neither paths nor free text.
_OTHER_TYPES = {
    "person_id": Index,
    "axes": PoseAxes,
    # The schema of a source is inserted into that of the config, so it can have no references.
    "frames": Annotated[FileFrames, WithJsonSchema(FileFrames.model_json_schema())],
}


class PoseModelSettings(Model):
    """Settings of a user's own model that estimates 3D poses, 2D keypoints or both.

    The user writes a Python function that builds the model, and flowpose runs the model on the
    frames of the video. docs/how-to/own-model.md describes the function and these keys.
    """

    model: Annotated[
        Annotated[str, Field(pattern=r"^[^{}]+\.py:\w+$")] | SkipJsonSchema[Callable[..., Any]],
        expects("FILE.py:FUNCTION, such as my_model.py:build"),
    ]
    """The function that builds the model, such as `my_model.py:build`."""

    skeleton: Annotated[
        SkeletonName | Annotated[list[Text], Field(min_length=1)],
        expects(f"one of {', '.join(get_args(SkeletonName))}, or a list of names of joints"),
    ]
    """The model's joints: a skeleton's name, or [a list of joint
    names](own-estimates.md#from-any-other-tool).
    """

    axes: PoseAxes | None = None
    """The [coordinate axes](own-estimates.md#axes) of the pose."""

    boxes: bool = False
    """`true` also gives the model [the person's box](#boxes) in each frame."""

    only_used_frames: bool = False
    """`true` gives the model only the frames that the config key `frames` selects."""

    gpu: bool = True
    """`false` runs the model on the CPU, and leaves the GPU to other jobs."""

    weights: FilePath | None = None
    """A file or a folder, whose path is passed as in `build(device, weights)`."""

    files: list[FilePath] = []
    """Further files or folders that the model reads."""

    conda: FilePath | None = None
    """The file of a [conda environment](#an-environment-of-its-own) for the model."""

    @property
    def call(self) -> tuple[object, ...]:
        """A tuple of the settings that determine the output of the user's pose model.

        They are `model`, `weights`, `boxes` and `only_used_frames`. If the 3D pose and the 2D
        keypoints are configured with equal tuples, the model runs only once and provides both.
        """
        return self.model, self.weights, self.boxes, self.only_used_frames


@dataclass(frozen=True)
class SourceOf:
    """A pydantic annotation that validates the config's description of an input file.

    An example of a description is `{format: npz, file: walk.npz}`. The allowed keys depend on the
    `format`. For a pose or keypoints, the description may name a user's pose model instead of a
    file.

    Attributes:
        kind: The kind of input: "pose", "keypoints", "truth" or "true_flow".
        default: The format that is assumed if the description names none.
        is_for_all: Whether one description is shared by all videos. If so, its paths may contain
            placeholders such as `{sequence}`, the video's name. This matters only for ground truth,
            because poses and keypoints always allow placeholders.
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
        """Validate the config's description of one input, and return it with defaults filled in.

        `source` describes either a file, as in `{format: npz, file: walk.npz}`, or a user's pose
        model, with the key `model`. The allowed keys of a file depend on its format.
        """
        if "model" in source and self.kind in ESTIMATE_KINDS:
            # Unlike `model_dump`, this passes on a callable as it is.
            return dict(PoseModelSettings.model_validate(source))
        name, names = source.get("format", self.default), list(FORMATS[self.kind])
        if name not in names:
            raise make_error([(("format",), f"expected one of {', '.join(names)}, found {name!r}")])
        return _build_source(self, name).model_validate(source).model_dump(exclude_none=True)


@cache
def _build_source(source: SourceOf, name: str) -> type[Model]:
    """Create the pydantic model that validates the config keys of one file format.

    The model's fields are the required and optional parameters of the reader of the format `name`.
    """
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
    """Settings that take the initial 3D pose and 2D keypoints from other tools' files or models.

    Whichever of `pose` and `keypoints` is not set comes from flowpose's own tracker, which uses
    MediaPipe. If one file or one model provides both, its keys may be written directly, as in
    `{format: npz, file: walk.npz}`.
    """

    pose: Annotated[dict[str, Any], SourceOf("pose")] | None = None
    """The source of the 3D pose: [your own model](../docs/how-to/own-model.md), or a file in one of
    [these formats](../docs/reference/inputs.md#formats). Paths may have
    [placeholders](#estimates-of-many-sequences), such as `{sequence}`.
    """

    keypoints: Annotated[dict[str, Any], SourceOf("keypoints")] | None = None
    """The source of the 2D keypoints: a model or a file, as for `pose`. If `pose` or `keypoints` is
    `null`, MediaPipe provides that part.
    """

    error_mm: PoseError | None = None
    """The estimator's [typical error](../docs/how-to/own-estimates.md#the-error-of-your-pose) in
    mm, as the mean per-joint position error (MPJPE). The smaller the value, the less the guided
    method changes the pose. For another tool's 3D pose, the default is inferred from the variation
    of the bones' lengths, and is from 30 to 60. It is 110 for MediaPipe's pose, and for a pose that
    flowpose predicts from 2D keypoints alone.
    """

    @model_validator(mode="before")
    @classmethod
    def _spell_out(cls, values: Any) -> Any:
        """Expand the shorthand in which one file or model provides both pose and keypoints.

        For example, `{format: npz, file: walk.npz}` is copied to both of the sections `pose` and
        `keypoints`. The default `format` is "mediapipe".

        With `format: metro`, two files are needed. `file` is the 3D output of the pose estimator
        METRO, and `keypoints` is the output file of the 2D detector DCPose.
        """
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
        """Reject settings in which only the 3D pose model uses the boxes of flowpose's tracker.

        A user's model with the setting `boxes: true` runs on the people whom flowpose's tracker has
        found. If the 2D keypoints came from a source that finds the people by itself, its person 1
        could be another person than the tracker's person 1.
        """
        # The boxes use the tracker's person numbers, but other keypoints would renumber the people.
        pose_has_boxes = self.pose and self.pose.get("boxes")
        if pose_has_boxes and self.keypoints and not self.keypoints.get("boxes"):
            problem = "the pose model has `boxes: true`, so the keypoints need the same boxes"
            raise make_error(
                [(("keypoints",), f"{problem} (set `boxes: true`, or omit keypoints)")]
            )
        return self

    @model_validator(mode="after")
    def _pair_dcpose_with_metro(self) -> Self:
        """Give DCPose's reader the path of METRO's file, so that it can pair their entries.

        If the two files have different `frames`, the user has said how each maps to the video.
        """
        pose, keypoints = self.pose or {}, self.keypoints or {}
        is_pair = (pose.get("format"), keypoints.get("format")) == ("metro", "dcpose")
        if is_pair and pose.get("frames") == keypoints.get("frames"):
            keypoints.setdefault("metro", pose["file"])
        return self

    @property
    def models(self) -> dict[str, PoseModelSettings]:
        """The settings of the user's models, under the keys "pose" and "keypoints".

        A key is absent if that estimate comes from a file or from flowpose's own tracker.
        """
        sources = {kind: getattr(self, kind) or {} for kind in ESTIMATE_KINDS}
        return {
            kind: PoseModelSettings(**keys) for kind, keys in sources.items() if "model" in keys
        }

    @property
    def may_have_several_people(self) -> bool:
        """Whether the configured 2D keypoints may contain several people to choose from.

        This is false only if the keypoints are read from a file format that holds a single person.
        """
        name = (self.keypoints or {}).get("format")
        return not (name and FORMATS["keypoints"][name].is_single)

    @property
    def has_boxes(self) -> bool:
        """Whether any of the user's models is given bounding boxes from flowpose's tracker."""
        return any(model.boxes for model in self.models.values())

    @property
    def needs_tracks(self) -> bool:
        """Whether flowpose's tracker must run, to provide bounding boxes, the pose or keypoints."""
        return self.has_boxes or not (self.pose and self.keypoints)

    @property
    def has_single_pose(self) -> bool:
        """Whether the user's 3D pose model gives the same poses whichever person is selected.

        To select one of several people, flowpose needs to know where they are in the image. So
        either the model takes bounding boxes as input, or it also outputs the 2D keypoints. This
        property is True for a user's model that does neither.
        """
        pose, keypoints = map(self.models.get, ESTIMATE_KINDS)
        return bool(pose and not pose.boxes and not (keypoints and keypoints.call == pose.call))

    @property
    def are_tracked(self) -> bool:
        """Whether both the 3D pose and the 2D keypoints come from flowpose's built-in tracker.

        This is also true if they are read from a file that this tracker wrote in an earlier run.
        """
        sources = filter(None, (self.pose, self.keypoints))
        return all(source.get("format") in ("people", "people_3dpw", "none") for source in sources)
