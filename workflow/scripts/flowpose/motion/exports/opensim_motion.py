"""Writer of a scaled OpenSim model and its motion, by inverse kinematics (docs/exports.md).

The model has only the degrees of freedom that joint centres show. Its coordinates have the names,
axes and signs of the model of Rajagopal et al. (IEEE Trans. Biomed. Eng. 2016).
"""

import logging
from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np
import opensim
from jaxtyping import Float

from flowpose.arrays import File, Points3D, Times, Vectors
from flowpose.geometry.skeletons import HIPS, LIMBS, SHOULDERS, WITH_FEET
from flowpose.geometry.vectors import body_axes, left_to_right, norm, normalize, root_relative
from flowpose.motion.exports.trajectories import ground_aligned_joints, uniform_times
from flowpose.pose.comparison import PoseComparison
from flowpose.storage.atomic import atomic_write

# The middle of the hips, seen from the origin of the pelvis in Rajagopal's model.
_MID_HIP_M = np.array([-0.056, -0.078, 0])
# OpenSim needs masses, but a video does not show them.
_BODY_MASS_KG = 75.0
# The segments' shares of it (de Leva, J. Biomech. 1996), with the head and the hands included.
_MASS_FRACTIONS = {
    "pelvis": 0.112,
    "torso": 0.392,
    "femur": 0.142,
    "tibia": 0.043,
    "calcn": 0.014,
    "humerus": 0.027,
    "ulna": 0.022,
}
# Segments are drawn as ellipsoids of this radius, and have their inertia.
_SEGMENT_RADIUS_M = 0.04
# Heels and toes are the least exact markers. With more weight, they would bend the knee.
_FOOT_WEIGHT = 0.1
# A marker that is in the image in a smaller fraction of the frames is not fitted.
_MIN_IN_IMAGE_FRACTION = 0.1
# The weights that draw coordinates toward 0, in m^2 per rad^2. Two hips do not show how the pelvis
# tilts, so it follows the trunk. A straight limb does not show its twist.
_PRIOR_WEIGHTS = {"lumbar_extension": 1.0, "hip_rotation": 1e-4, "arm_rot": 1e-4}
# The ranges of the hinges in degrees. They keep a limb from twisting by half a turn.
_RANGES_DEG = {"knee_angle": (0, 180), "ankle_angle": (-90, 90), "elbow_flex": (0, 180)}
# The relative accuracy of the inverse kinematics, as in OpenSim's own tool.
_ACCURACY = 1e-5
# OpenSim's axes of a joint. As in Rajagopal's model, the rotations are about z, x and y.
_ROTATION_AXES = np.eye(3)[[2, 0, 1]]
_PELVIS_ANGLES = ("pelvis_tilt", "pelvis_list", "pelvis_rotation")
# The coordinates of the hip and of the shoulder. Their signs make inward positive on both sides.
_BALL_ANGLES = (
    ("hip_flexion", "hip_adduction", "hip_rotation"),
    ("arm_flex", "arm_add", "arm_rot"),
)
_BALL_SIGNS = {"r": (1, 1, 1), "l": (1, -1, -1)}
# The coordinates of the knee and of the elbow, with the signs that make flexion positive.
_HINGE_ANGLES = (("knee_angle", -1), ("elbow_flex", 1))
# A limb that is bent by less than the angle with this sine hardly shows the axis of its hinge.
_STRAIGHT_SINE = 0.1

_log = logging.getLogger(__name__)

Point = Float[np.ndarray, "3"]


@dataclass(frozen=True)
class _Segment:
    """A rigid body and the joint to its parent. In the neutral pose, all axes are the world's.

    Attributes:
        location: Where the joint is in the parent, m. It is the origin of the body.
        rotations: The coordinates that rotate about z, x and y, each with its sign.
        end: The other end of the segment, m from its origin.
        markers: By the name of a joint of the pose, where it is in the body, m.
    """

    name: str
    parent: str
    joint: str
    location: Point
    rotations: Mapping[str, int]
    end: Point
    markers: Mapping[str, Point]


def write_osim(path: File, pose: PoseComparison) -> None:
    """Write the OpenSim model for `write_mot`. It is scaled to the median lengths of the pose.

    Raises:
        InputError: A joint of the arms or legs has no 3D position.
    """
    model = _build_model(_scale_segments(ground_aligned_joints(pose, path, LIMBS.ravel().tolist())))
    with atomic_write(path) as temporary:
        model.printToXML(str(temporary))


def write_mot(path: File, pose: PoseComparison) -> None:
    """Write the refined pose as an OpenSim motion: degrees and m, at the video's frame rate.

    The log says how well the model fits.

    Raises:
        InputError: A joint of the arms or legs has no 3D position.
    """
    joints = ground_aligned_joints(pose, path, LIMBS.ravel().tolist())
    model = _build_model(_scale_segments(joints))

    is_fitted = pose.in_image.mean(0) >= _MIN_IN_IMAGE_FRACTION
    is_fitted[HIPS + SHOULDERS] = True  # the limbs hang on the trunk, even if that is guessed
    markers = {
        name: joints[:, j]
        for j, name in enumerate(pose.skeleton.joints)
        if is_fitted[j] and model.getMarkerSet().contains(name)
    }
    start = _guess_angles(joints)
    values, errors = _solve_inverse_kinematics(model, markers, uniform_times(pose), start)
    amount = f"{1000 * errors.mean():.1f} mm on average, at most {1000 * errors.max():.1f} mm"
    _log.info("%s: the model's joints differ from the pose by %s", path, amount)
    _write_coordinates(path, model, uniform_times(pose), values)


def _scale_segments(joints: Points3D) -> list[_Segment]:
    """Return the segments with the median lengths of a pose, each after its parent."""
    mid_hip, mid_shoulder = joints[:, HIPS].mean(1), joints[:, SHOULDERS].mean(1)
    trunk = np.median(norm(mid_shoulder - mid_hip)) * np.array([0, 1, 0])
    to_hip, to_shoulder = (
        np.median(norm(left_to_right(joints, pair))) * np.array([0, 0, 0.5])
        for pair in (HIPS, SHOULDERS)
    )
    hips = {"r_hip": _MID_HIP_M + to_hip, "l_hip": _MID_HIP_M - to_hip}
    shoulders = {"r_shoulder": trunk + to_shoulder, "l_shoulder": trunk - to_shoulder}
    pelvis = dict.fromkeys(_PELVIS_ANGLES, 1)
    back = dict.fromkeys(["lumbar_extension", "lumbar_bending", "lumbar_rotation"], 1)
    segments = [
        _Segment("pelvis", "ground", "ground_pelvis", np.zeros(3), pelvis, _MID_HIP_M, hips),
        _Segment("torso", "pelvis", "back", _MID_HIP_M, back, trunk, shoulders),
    ]
    for side in "rl":
        segments += _scale_limbs(joints, side, hips[f"{side}_hip"], shoulders[f"{side}_shoulder"])
    return segments


def _scale_limbs(joints: Points3D, side: str, hip: Point, shoulder: Point) -> list[_Segment]:
    """Return the leg and the arm of the side "r" or "l", which begin at these points."""
    limbs = joints[:, LIMBS[..., "rl".index(side)]]
    lengths = np.median(norm(np.diff(limbs, axis=2)), axis=0).ravel()
    thigh, shank, upper_arm, forearm = np.outer(lengths, [0, -1, 0])
    hip_angles, arm_angles = (
        dict(zip(names, _BALL_SIGNS[side], strict=True)) for names in _BALL_ANGLES
    )
    knee, elbow = ({name: sign} for name, sign in _HINGE_ANGLES)

    def segment(
        name: str, parent: str, joint: str, start: Point, angles: dict, markers: dict[str, Point]
    ) -> _Segment:
        return _Segment(
            f"{name}_{side}",
            parent,
            f"{joint}_{side}",
            start,
            {f"{angle}_{side}": sign for angle, sign in angles.items()},
            list(markers.values())[-1],
            {f"{side}_{marker}": point for marker, point in markers.items()},
        )

    segments = [
        segment("femur", "pelvis", "hip", hip, hip_angles, {"knee": thigh}),
        segment("tibia", f"femur_{side}", "knee", thigh, knee, {"ankle": shank}),
        segment("humerus", "torso", "acromial", shoulder, arm_angles, {"elbow": upper_arm}),
        segment("ulna", f"humerus_{side}", "elbow", upper_arm, elbow, {"wrist": forearm}),
    ]
    if joints.shape[1] == len(WITH_FEET):
        sole = _measure_sole(joints, side)
        segments.append(segment("calcn", f"tibia_{side}", "ankle", shank, {"ankle_angle": 1}, sole))
    return segments


def _measure_sole(joints: Points3D, side: str) -> dict[str, Point]:
    """Return heel and toe in m from the ankle, in a foot whose sole is level."""
    ankle, heel, toe = (
        joints[:, WITH_FEET.index[f"{side}_{name}"]] for name in ("ankle", "heel", "toe")
    )
    forward = normalize(toe - heel)
    depth = np.median(norm(np.cross(forward, heel - ankle)))
    return {
        name: np.array([np.median(((point - ankle) * forward).sum(1)), -depth, 0])
        for name, point in (("heel", heel), ("toe", toe))
    }


def _build_model(segments: list[_Segment]) -> opensim.Model:
    """Assemble the bodies, their joints and their markers."""
    # Otherwise OpenSim prints its progress, and leaves opensim.log in the current folder.
    opensim.Logger.removeFileSink()
    opensim.Logger.setLevelString("error")
    model = opensim.Model()
    model.setName("flowpose")
    frames = {"ground": model.getGround()}
    for segment in segments:
        body = frames[segment.name] = _make_body(segment)
        model.addBody(body)
        model.addJoint(_make_joint(segment, frames[segment.parent], body))
        for name, point in segment.markers.items():
            model.addMarker(opensim.Marker(name, body, opensim.Vec3(*point)))
    model.finalizeConnections()
    for coordinate in model.updCoordinateSet():
        if limits := _RANGES_DEG.get(_without_side(coordinate.getName())):
            coordinate.setRangeMin(np.radians(limits[0]))
            coordinate.setRangeMax(np.radians(limits[1]))
            coordinate.set_clamped(True)
    return model


def _make_body(segment: _Segment) -> opensim.Body:
    """Make a body with the shape and the inertia of an ellipsoid around the segment."""
    mass = _BODY_MASS_KG * _MASS_FRACTIONS[_without_side(segment.name)]
    centre = opensim.Vec3(*segment.end / 2)
    radii = np.maximum(np.abs(segment.end) / 2, _SEGMENT_RADIUS_M)
    moments = mass / 5 * ((radii**2).sum() - radii**2)
    body = opensim.Body(segment.name, mass, centre, opensim.Inertia(*moments))
    frame = opensim.PhysicalOffsetFrame("centre", body, opensim.Transform(centre))
    frame.attachGeometry(opensim.Ellipsoid(*radii))
    body.addComponent(frame)
    return body


def _make_joint(
    segment: _Segment, parent: opensim.PhysicalFrame, body: opensim.Body
) -> opensim.CustomJoint:
    """Make the joint of a segment. That to the ground also has three translations."""
    transform = opensim.SpatialTransform()
    motions = [(i, name, sign) for i, (name, sign) in enumerate(segment.rotations.items())]
    if segment.parent == "ground":
        motions += [(3 + i, f"pelvis_t{axis}", 1) for i, axis in enumerate("xyz")]
    for i, direction in enumerate(_ROTATION_AXES):
        transform.updTransformAxis(i).setAxis(opensim.Vec3(*direction))
    for i, name, sign in motions:
        axis = transform.updTransformAxis(i)
        axis.append_coordinates(name)
        axis.setAxis(opensim.Vec3(*sign * axis.getAxis().to_numpy()))
        axis.set_function(opensim.LinearFunction(1, 0))
    zero = opensim.Vec3(0)
    location = opensim.Vec3(*segment.location)
    return opensim.CustomJoint(segment.joint, parent, location, zero, body, zero, zero, transform)


def _solve_inverse_kinematics(
    model: opensim.Model, markers: Mapping[str, Vectors], time: Times, start: Mapping[str, float]
) -> tuple[Float[np.ndarray, "T coordinate"], Float[np.ndarray, "T marker"]]:
    """Return the coordinates in rad and m, and the distances of the markers in m."""
    state = model.initSystem()
    coordinates = list(model.getCoordinateSet())
    priors = opensim.SimTKArrayCoordinateReference()
    for coordinate in coordinates:
        if weight := _PRIOR_WEIGHTS.get(_without_side(coordinate.getName())):
            prior = opensim.CoordinateReference(coordinate.getName(), opensim.Constant(0))
            prior.setWeight(weight)
            priors.push_back(prior)
    for name, value in start.items():
        model.getCoordinateSet().get(name).setValue(state, value)

    solver = opensim.InverseKinematicsSolver(model, _make_reference(markers, time), priors)
    solver.setAccuracy(_ACCURACY)
    state.setTime(time[0])
    solver.assemble(state)
    values = np.empty((len(time), len(coordinates)))
    errors = np.empty((len(time), len(markers)))
    for t, seconds in enumerate(time):
        state.setTime(seconds)
        solver.track(state)
        values[t] = [coordinate.getValue(state) for coordinate in coordinates]
        errors[t] = [solver.computeCurrentMarkerError(name) for name in markers]
    return values, errors


def _guess_angles(joints: Points3D) -> dict[str, float]:
    """Return rough angles of the first frame in rad, because the solver only searches nearby."""
    first = joints[:1]
    hip_axis = normalize(left_to_right(first, HIPS))
    pelvis = body_axes(root_relative(first)[:, SHOULDERS].mean(1), hip_axis)[0]
    angles = dict(zip(_PELVIS_ANGLES, _to_euler_angles(pelvis), strict=True))
    for limb, names, (hinge, hinge_sign) in zip(LIMBS, _BALL_ANGLES, _HINGE_ANGLES, strict=True):
        for side, chain in zip("rl", limb.T, strict=True):
            upper, lower = normalize(np.diff(first[0, chain], axis=0))[:, None]
            # The hinge of a straight limb is taken to be parallel to the hips.
            hinge_axis = hinge_sign * np.cross(upper, lower) + _STRAIGHT_SINE * hip_axis
            values = _to_euler_angles(body_axes(-upper, hinge_axis)[0] @ pelvis.T)
            for name, value in zip(names, values * _BALL_SIGNS[side], strict=True):
                angles[f"{name}_{side}"] = value
            angles[f"{hinge}_{side}"] = np.arccos(np.vdot(upper, lower).clip(-1, 1))
    return {name: float(value) for name, value in angles.items() if np.isfinite(value)}


def _to_euler_angles(axes: Float[np.ndarray, "3 3"]) -> Float[np.ndarray, "3"]:
    """Return the rotations about z, x and y in rad that give the axes in the rows of a matrix."""
    x, y, z = axes
    return np.array([np.arctan2(-y[0], y[1]), np.arcsin(y[2].clip(-1, 1)), np.arctan2(-x[2], z[2])])


def _make_reference(markers: Mapping[str, Vectors], time: Times) -> opensim.MarkersReference:
    """Convert the markers to the target of the inverse kinematics."""
    matrix = opensim.Matrix.createFromMat(np.hstack(list(markers.values())))
    labels = [f"{name}_{axis}" for name in markers for axis in "123"]
    table = opensim.TimeSeriesTable(time.tolist(), matrix, labels).packVec3()
    weights = opensim.SetMarkerWeights()
    for name in markers:
        weight = _FOOT_WEIGHT if name.endswith(("heel", "toe")) else 1.0
        weights.cloneAndAppend(opensim.MarkerWeight(name, weight))
    return opensim.MarkersReference(table, weights)


def _write_coordinates(
    path: File, model: opensim.Model, time: Times, values: Float[np.ndarray, "T coordinate"]
) -> None:
    """Write the coordinates of a model as a motion file, with the angles in degrees."""
    coordinates = list(model.getCoordinateSet())
    is_angle = [each.getMotionType() == opensim.Coordinate.Rotational for each in coordinates]
    rows = np.column_stack([time, np.where(is_angle, np.degrees(values), values)])
    header = [
        "Coordinates",
        "version=1",
        f"nRows={len(rows)}",
        f"nColumns={rows.shape[1]}",
        "inDegrees=yes",
        "endheader",
        "\t".join(["time", *(coordinate.getName() for coordinate in coordinates)]),
    ]
    with atomic_write(path) as temporary:
        np.savetxt(temporary, rows, "%.6f", "\t", header="\n".join(header), comments="")


def _without_side(name: str) -> str:
    """Return a name such as "femur_r" without its side."""
    return name.removesuffix("_r").removesuffix("_l")
