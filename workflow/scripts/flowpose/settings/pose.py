"""Settings of the three algorithms that refine a 3D pose.

* `PoseSettings`: flowpose's own least-squares fit to keypoints and optical flow (the "guided
  method").
* `PaperSettings`: the optimisation of the paper.
* `FilterSettings`: plain temporal smoothing, for comparison.

A config file holds named sets of these settings under the key `refinements`.
"""

from typing import Annotated, Literal, Self

from pydantic import Field, model_validator

from flowpose._utils.validation import Model, expects
from flowpose.settings.fields import Count, FilePath, NonNegative, Positive
from flowpose.settings.functions import TermName, TermSettings, check_names_of_terms


class EnergySettings(Model):
    """The weights of the terms in the least-squares objective (energy) that refines a 3D pose.

    Each weight is given as a standard deviation (sigma), by which the term's residuals are divided.
    So a smaller sigma makes a term stronger. All lengths are in metres; distances in the image are
    converted to metres at the person's depth. The unit of time is 0.1 s, so a speed of 1 m/s is
    written as 0.1. docs/explanations/method.md describes the terms.
    """

    sigma_prior_m: Positive = 0.05
    """Expected distance in m of a joint from its initial estimate. Like every sigma, it divides one
    term of [the energy](../docs/explanations/method.md#refining-the-pose). The value holds for
    an `error_mm` of 60, or of 110 for MediaPipe's and lifted poses, and is scaled in proportion.
    """

    sigma_keypoint_m: Positive = 0.03
    """Expected distance of a projected joint from its keypoint."""

    sigma_flow_m: Positive = 0.03
    """Expected gap between a joint's 2D motion and the flow."""

    sigma_flow_per_speed: Positive = 0.2
    """This fraction of a joint's speed is added to `sigma_flow_m`, because the flow of a fast joint
    is less accurate.
    """

    sigma_bone_m: Positive = 0.01
    """Expected rate of change of a bone's length."""

    sigma_trunk_m: Positive = 0.05
    """Expected rate of change of the hip-shoulder distance, as the back can bend."""

    sigma_acceleration_m: Positive = 0.05
    """Expected acceleration of a slow joint relative to the root, in m per (0.1 s)²."""

    sigma_acceleration_per_speed: Positive = 0.3
    """This fraction of a joint's speed is added to `sigma_acceleration_m`, so that a fast joint is
    smoothed less.
    """

    sigma_root_xy_m: Positive = 0.1
    """Expected root acceleration parallel to the image plane."""

    sigma_root_z_m: Positive = 0.004
    """Expected root acceleration in depth. The default is small, because errors in the person's
    apparent size look like motion in depth. Where the root really accelerates, as in a jump, this
    sigma is raised automatically, at most to `sigma_root_xy_m`.
    """

    sigma_rotation_deg: Positive = 24.0
    """Expected error in degrees of the whole body's orientation in the initial pose. The value
    holds for an estimator whose `error_mm` is 60, and grows with `error_mm`.
    """


class PoseSettings(EnergySettings):
    """Settings of flowpose's own pose refinement, which fits a 3D pose to keypoints and flow.

    The weights of the objective's terms are inherited. The settings added here choose between dense
    and sparse optical flow, and switch individual processing steps on or off.
    """

    flow: Literal["dense", "sparse"] = "dense"
    """The flow to which the refinement fits the pose. `dense` is the method's initial flow, which
    covers every pixel. `sparse` is a flow that is computed only at the keypoints, so the pose can
    be refined without computing the dense flow.
    """

    network: Annotated[bool | FilePath, expects("true, false, or the path of weights")] = True
    """Whether flowpose's [2D-to-3D lifting network](../docs/explanations/lifter.md) corrects the
    depth of the joints. To run that network with other weights, give the path of their file instead
    of `true`.
    """

    repair: bool = True
    """Whether to repair wrong keypoints: left/right swaps, limbs that the detector has lost, and
    outliers.
    """

    follow_flow: bool = True
    """Whether the joints' motion is fitted to the flow. With `false`, the flow serves only to
    repair keypoints and to find the camera's rotation.
    """

    plant_feet: bool = True
    """Whether resting heels and toes are [held in
    place](../docs/explanations/method.md#planting-the-feet), with legs of constant length. With
    `false`, the contacts are still found, but the feet slide.
    """


class FilterSettings(Model):
    """Settings for smoothing a 3D pose over time with a plain filter, without optical flow.

    Such smoothing serves as a simple baseline in comparisons with the flow-based pose refinements.
    """

    filter: Literal["gaussian", "savitzky_golay"] = "gaussian"
    """The temporal filter: `gaussian` or `savitzky_golay`. Both ignore camera motion."""


class PaperWeights(Model):
    """The weights of the loss terms with which a pose is refined against the optical flow.

    The terms and the default weights are those of the paper.
    """

    prior: NonNegative = 400.0
    """Weight of the distance from the initial pose, in [the paper's
    energy](../docs/explanations/paper.md#step-4-refine-the-pose).
    """

    temporal: NonNegative = 300.0
    """Weight of the penalty on joint motion between frames."""

    bones: NonNegative = 10000.0
    """Weight of the penalty on changes in bone length."""

    camera: NonNegative = 0.1
    """Weight of the penalty on camera motion between frames."""

    keypoints: NonNegative = 0.01
    """Weight of the reprojection error to the 2D keypoints."""

    flow: NonNegative = 0.01
    """Weight of the gap between the joints' 2D motion and the flow."""


class PaperSettings(Model):
    """Settings for refining a pose as in the paper.

    This refinement minimises an energy (a weighted sum of losses) with the Adam optimiser. The
    defaults are the values of the paper's authors.
    """

    steps: Count = 1500
    """Maximum number of optimiser (Adam) steps for the pose."""

    learning_rate: Positive = 1e-3
    """Adam's learning rate for the pose."""

    weights: PaperWeights = Field(default_factory=PaperWeights)
    terms: dict[TermName, TermSettings] = {}
    """[Additional energy terms](../docs/tutorials/extend.md#a-new-term) of your own, by name."""

    @model_validator(mode="after")
    def _check_names_of_terms(self) -> Self:
        check_names_of_terms(self.terms, PaperWeights)
        return self
