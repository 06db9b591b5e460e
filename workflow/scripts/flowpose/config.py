"""The settings of the pose refinement, and their validation."""

import math
from dataclasses import asdict, dataclass
from numbers import Real

from flowpose.errors import check

# The range of body heights, as in the workflow's schema. It catches heights in cm or in feet.
MIN_HEIGHT_M = 0.4
MAX_HEIGHT_M = 2.6


@dataclass(frozen=True, kw_only=True)
class EnergyConfig:
    """The weights of the energy that `refine_pose` minimises.

    Each residual is divided by its sigma, which is the size that it is expected to have. So a
    smaller sigma makes a term stronger. Lengths are in m at the person, also those in the image.
    Time is in units of 0.1 s: a speed of 1 m/s is 0.1 m. The formulas are in
    `flowpose.pose.refinement.energy`.

    Attributes:
        sigma_prior_m: Distance of a joint from the first estimate, relative to the root.
        sigma_keypoint_m: Distance of a projected joint from its keypoint.
        sigma_flow_m: Difference between the velocity of a projected joint and the flow.
        sigma_flow_per_speed: Fraction of the joint's speed that is added to `sigma_flow_m`,
            because the error of the flow grows with the motion.
        sigma_bone_m: Rate at which the length of a bone changes.
        sigma_trunk_m: Replaces `sigma_bone_m` from hip to shoulder. This length does change when
            the back bends or the shoulders rise.
        sigma_contact_m: Speed of an ankle whose foot is on the ground.
        sigma_stance_m: Replaces `sigma_contact_m` if the contact lasts for half a second. Such a
            foot certainly stands, and must not slide.
        sigma_acceleration_m: Acceleration of a joint relative to the root. It is larger where the
            estimate shows real, fast motion.
        sigma_acceleration_per_speed: Fraction of the joint's speed that is added to
            `sigma_acceleration_m`, because fast limbs accelerate more.
        sigma_root_xy_m: Acceleration of the root parallel to the image.
        sigma_root_z_m: Acceleration of the root in depth. It is small, because the depth follows
            from the person's size in the image, whose errors look like motion. During a lasting
            acceleration, such as a jump toward the camera, it rises up to `sigma_root_xy_m`.
        sigma_rotation_deg: Rotation of the whole first estimate against the true pose.

    Raises:
        InputError: A value is not a positive, finite number.

    Example:
        Follow the flow more closely than by default:

        >>> EnergyConfig(sigma_flow_m=0.01).sigma_flow_m
        0.01
    """

    sigma_prior_m: float = 0.05
    sigma_keypoint_m: float = 0.03
    sigma_flow_m: float = 0.03
    sigma_flow_per_speed: float = 0.2
    sigma_bone_m: float = 0.01
    sigma_trunk_m: float = 0.05
    sigma_contact_m: float = 0.02
    sigma_stance_m: float = 0.004
    sigma_acceleration_m: float = 0.05
    sigma_acceleration_per_speed: float = 0.3
    sigma_root_xy_m: float = 0.1
    sigma_root_z_m: float = 0.004
    sigma_rotation_deg: float = 12.0

    def __post_init__(self) -> None:
        for name, value in asdict(self).items():
            is_valid = _is_number(value) and 0 < value < math.inf
            check(is_valid, name, f"{value!r} is not a positive, finite number")


def check_height(height: float | None) -> None:
    """Check that a body height is plausible.

    Args:
        height: The height of a person, m. None means that it is unknown, and is valid.

    Raises:
        InputError: It is not a number from 0.4 to 2.6.
    """
    check(
        height is None or (_is_number(height) and MIN_HEIGHT_M <= height <= MAX_HEIGHT_M),
        "height",
        f"{height!r} is not a number from {MIN_HEIGHT_M} to {MAX_HEIGHT_M}",
        "give the height of the person in m",
    )


def _is_number(value: object) -> bool:
    """Tell whether a value is a real number, and not a boolean."""
    return isinstance(value, Real) and not isinstance(value, bool)
