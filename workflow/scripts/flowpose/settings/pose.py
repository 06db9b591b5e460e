"""The keys of the parts in `refinements`. Each algorithm has its own."""

from typing import Annotated, Literal, Self

from pydantic import Field, model_validator

from flowpose._utils.validation import Model, expects, make_error
from flowpose.settings.fields import Count, FilePath, NonNegative, Positive, key


class EnergySettings(Model):
    """The weights of the energy of the pose (docs/method.md).

    Each residual is divided by its sigma, which is the size that it is expected to have. So a
    smaller sigma makes a term stronger. Lengths are in m at the person, also those in the image.
    Time is in units of 0.1 s: a speed of 1 m/s is 0.1 m.
    """

    sigma_prior_m: Positive = key(
        0.05,
        "expected distance of a joint from the initial estimate, at the default `error_mm`. "
        "A smaller sigma makes its term of "
        "[the energy](../docs/method.md#refining-the-pose) stronger. Speeds are in m per 0.1 s",
    )
    sigma_keypoint_m: Positive = key(0.03, "distance of a projected joint from its keypoint")
    sigma_flow_m: Positive = key(0.03, "difference between a projected joint's motion and the flow")
    sigma_flow_per_speed: Positive = key(
        0.2,
        "fraction of the joint's speed that is added to that sigma, as the flow's error grows "
        "with it",
    )
    sigma_bone_m: Positive = key(0.01, "rate of change of a bone's length")
    sigma_trunk_m: Positive = key(
        0.05, "the same for the distance from hip to shoulder, where the back bends"
    )
    sigma_contact_m: Positive = key(0.02, "speed of an ankle whose foot is on the ground")
    sigma_stance_m: Positive = key(0.004, "the same if the contact lasts for half a second")
    sigma_acceleration_m: Positive = key(
        0.05, "acceleration of a joint relative to the root; more where the estimate moves fast"
    )
    sigma_acceleration_per_speed: Positive = key(
        0.3,
        "fraction of the joint's speed that is added to that sigma, as fast limbs accelerate more",
    )
    sigma_root_xy_m: Positive = key(0.1, "acceleration of the root parallel to the image")
    sigma_root_z_m: Positive = key(
        0.004,
        "acceleration of the root in depth. It is small, because errors in the person's scale "
        "look like motion. In a jump, it rises up to `sigma_root_xy_m`",
    )
    sigma_rotation_deg: Positive = key(
        24.0, "global rotation of the estimate relative to the true pose, at an `error_mm` of 60"
    )


class PoseSettings(EnergySettings):
    """How the guided method refines the pose."""

    flow: Literal["dense", "sparse"] = key(
        "dense",
        "the flow against which the first cycle refines the pose. `sparse` is the flow at the "
        "joints alone: then the pose needs no dense flow",
    )
    network: Annotated[bool | FilePath, expects("true, false, or the path of weights")] = key(
        True,
        "whether [our network](../docs/lifter.md) corrects the pose's depth, or a file with other "
        "weights",
    )
    repair: bool = key(True, "whether left/right swaps, lost limbs and outliers are repaired")
    follow_flow: bool = key(True, "`false` uses the flow only for the repair and for foot contacts")


class FilterSettings(Model):
    """How the algorithm `filter` smooths the pose."""

    filter: Literal["gaussian", "savitzky_golay"] = key(
        "gaussian", "`gaussian` or `savitzky_golay`. Both ignore a camera's motion"
    )


class PaperWeights(Model):
    """The weights of the terms of the paper's energy. The defaults are the authors'."""

    prior: NonNegative = key(
        400.0, "weight of the estimate in [their energy](../docs/paper.md#5-pose-optimisation)"
    )
    temporal: NonNegative = key(300.0, "weight of the joints' motion")
    bones: NonNegative = key(10000.0, "weight of changes in bone length")
    camera: NonNegative = key(0.1, "weight of the camera's motion")
    keypoints: NonNegative = key(0.01, "weight of the keypoints")
    flow: NonNegative = key(0.01, "weight of the flow")


class TermSettings(Model):
    """A term that a user adds to the paper's energy (docs/extend.md)."""

    function: Annotated[str, Field(pattern=r"^[^{}]+\.py:\w+$"), expects("FILE.py:FUNCTION")] = key(
        ..., "the function that computes the residual, such as `my_terms.py:acceleration`"
    )
    weight: NonNegative = key(..., "the weight of the term. With 0, the term changes nothing")
    files: list[FilePath] = key(
        [],
        "further files or folders that it reads. If one changes, the pose is refined again",
    )


TermName = Annotated[
    str, Field(pattern=r"^[\w-]+$"), expects("a name of letters, digits and dashes")
]


class PaperSettings(Model):
    """How the paper's method refines the pose. The defaults are the authors'."""

    steps: Count = key(1500, "maximum number of Adam steps for the pose")
    learning_rate: Positive = key(1e-3, "learning rate of those steps")
    weights: PaperWeights = Field(default_factory=PaperWeights)
    terms: dict[TermName, TermSettings] = key(
        {}, "[your own terms](../docs/extend.md#a-new-term) by their names"
    )

    @model_validator(mode="after")
    def _check_names_of_terms(self) -> Self:
        problem = "the paper's energy has a term of this name (choose another name)"
        if taken := [name for name in self.terms if name in PaperWeights.model_fields]:
            raise make_error([(("terms", name), problem) for name in taken])
        return self
