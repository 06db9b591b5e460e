"""The calibrated cameras that a pose file may list, if several have seen the person."""

from dataclasses import dataclass

from flowpose.geometry.calibration import Calibration


@dataclass(frozen=True)
class FittedView:
    """A camera of a sequence with several views, and how well the pose fits it.

    Attributes:
        name: The name of its video.
        calibration: The camera. Its world has the axes of the first camera, in m.
        offset: The time in the first video at which this one begins, s.
        offset_source: "postures", "sound" or "given"; empty for the first view.
        start: The first time in the first video at which this view sees the person, s.
        end: The last such time, s.
        angle: The median angle at the person between this camera and the first one, degrees.
        reprojection_error_px: The mean distance of the joints from its keypoints, px of its video.
        reprojection_error_m: The same in m at the person.
        swapped_fraction: In how many of its frames other views have corrected left and right.
        person: The person's number in its people.png; 0 with the estimates of another tool.
    """

    name: str
    calibration: Calibration
    offset: float
    offset_source: str
    start: float
    end: float
    angle: float
    reprojection_error_px: float
    reprojection_error_m: float
    swapped_fraction: float
    person: int
