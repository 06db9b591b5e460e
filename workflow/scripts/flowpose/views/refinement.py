"""One pose from aligned views: the energy of the refinement, with the terms of every camera."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Joints3D, Progress, Values, Vectors, Weights
from flowpose.geometry.skeletons import ANKLE_OF, ANKLES, HIPS, METRO_14
from flowpose.pose.refinement.energy import Observations
from flowpose.pose.refinement.initialisation import compute_height_scale, equalise_bone_lengths
from flowpose.pose.refinement.preparation import UNRELIABLE_PRIOR_WEIGHT
from flowpose.pose.refinement.solver import minimise_energy
from flowpose.settings import PoseSettings
from flowpose.views.triangulation import ViewWeights, triangulate
from flowpose.views.view_pose import ViewPose
from flowpose.views.voting import weigh_by_agreement

# The prior is made of poses that were fitted to the same keypoints, so it must count less here.
_PRIOR_SIGMA_FACTOR = 2.0
# A bone that is much too short has no reliable direction. At its full length, it would flip about.
_MAX_STRETCH = 1.3
# The first view's interpolated pose fills the frames in which no view sees the person.
_MIN_FIRST_WEIGHT = 1e-4
# A camera has a say in a foot's contact if the ankle has this confidence.
_MIN_ANKLE_CONFIDENCE = 0.5
_N_JOINTS = len(METRO_14)


@dataclass(frozen=True)
class Fusion:
    """The pose that fits all views, in the axes of the first camera.

    Attributes:
        joints: Relative to the root, m, shape (T, 14, 3); NaN if no view has a joint.
        root: A point near the middle of the hips, m, shape (T, 3).
        feet: The FEET relative to their ankles, m, shape (T, 4, 3); NaN if no view has feet.
        energy: The energy at the start and after each iteration.
        views: The views, at the same scale.
    """

    joints: Joints3D
    root: Vectors
    feet: Float[np.ndarray, "T 4 3"]
    energy: Values
    views: Sequence[ViewPose]

    @property
    def height(self) -> float:
        """The person's height while several cameras see them, m; NaN without legs or trunk."""
        is_shared = np.sum([view.estimated for view in self.views], axis=0) > 1
        return 1 / compute_height_scale(self.joints[is_shared], 1.0)

    def scale_to(self, height: float) -> "Fusion":
        """Scale the whole scene to a person's height in m, so that its images stay the same.

        The positions of the cameras are scaled, too. If either height is NaN, nothing changes.
        """
        factor = float(np.nan_to_num(height / self.height, nan=1))
        views = [_scale_scene(view, factor) for view in self.views]
        return Fusion(
            factor * self.joints, factor * self.root, factor * self.feet, self.energy, views
        )


def fuse_poses(
    views: Sequence[ViewPose],
    settings: PoseSettings,
    progress: Progress = iter,
) -> Fusion:
    """Triangulate the poses of the views, and refine the result against all keypoints and flows.

    The views show the same person, after `Alignment.apply` and `outvote_swaps`.
    """
    points, factors = _triangulate_poses(views)
    n_seeing = np.sum([view.estimated for view in views], axis=0)
    body = equalise_bone_lengths(points[:, :_N_JOINTS], n_seeing > 1, _MAX_STRETCH)
    # A joint that no view has leaves the lengths of its limb unknown.
    body = np.where(np.isnan(body), points[:, :_N_JOINTS], body)
    root = np.nanmean(body[:, HIPS], axis=1)
    first = _weigh(views[0], factors[0], settings)
    others = [
        replace(_weigh(view, each, settings), extrinsics=view.calibration.extrinsics)
        for view, each in zip(views[1:], factors[1:], strict=True)
    ]
    sigma_prior_m = _PRIOR_SIGMA_FACTOR * settings.energy.sigma_prior_m
    joints, root, energy = minimise_energy(
        np.nan_to_num(body - root[:, None]),
        root,
        replace(first, foot_contact=_combine_contacts(views)),
        # All views are in normalized image coordinates, so this camera serves them all.
        views[0].camera,
        prior_weights=np.where(n_seeing[:, None] > 0, np.ones(_N_JOINTS), UNRELIABLE_PRIOR_WEIGHT),
        config=settings.energy.model_copy(update={"sigma_prior_m": sigma_prior_m}),
        further_views=others,
        progress=progress,
    )
    joints = np.where(np.isnan(body), np.nan, joints)
    feet = points[:, _N_JOINTS:] - points[:, ANKLE_OF]
    return Fusion(joints, root, feet, energy, views)


def _triangulate_poses(
    views: Sequence[ViewPose],
) -> tuple[Float[np.ndarray, "T 18 3"], ViewWeights]:
    """Return the triangulated joints and feet, and factors for the weights of each view."""
    points = np.array([view.joints + view.root[:, None] for view in views])
    extrinsics = np.array([view.calibration.extrinsics for view in views])
    weights = np.array([view.weights for view in views])
    agreement = weigh_by_agreement(points[:, :, :_N_JOINTS], weights, extrinsics)
    weights *= agreement
    weights[0] = np.maximum(weights[0], _MIN_FIRST_WEIGHT)
    # With other weights than its ankle, a foot would be stretched by the views' disagreement.
    weights = np.dstack([weights, weights[..., ANKLE_OF]])
    return triangulate(points, weights, extrinsics).joints, agreement


def _scale_scene(view: ViewPose, factor: float) -> ViewPose:
    """Scale the person of a view, and the position of its camera."""
    extrinsics = view.calibration.extrinsics.copy()
    extrinsics[:3, 3] *= factor
    return replace(view.scale(factor), calibration=replace(view.calibration, extrinsics=extrinsics))


def _weigh(view: ViewPose, factors: Weights, settings: PoseSettings) -> Observations:
    """Apply factors for the squared residuals to the keypoints and to the flow of a view."""
    confidence = np.sqrt(factors) * view.observations.confidence
    # The flow at a hidden joint is that of something else.
    flow_weights = view.observations.flow_weights * np.minimum(confidence[:-1], confidence[1:])
    flow_weights *= settings.follow_flow
    return replace(view.observations, confidence=confidence, flow_weights=flow_weights)


def _combine_contacts(views: Sequence[ViewPose]) -> Float[np.ndarray, "pairs 2"]:
    """Find when a foot rests in all views that see it. In one, it may move along the ray."""
    contacts = np.array([view.observations.foot_contact for view in views])
    confidence = np.array([view.observations.confidence[:, ANKLES] for view in views])
    sees = np.minimum(confidence[:, :-1], confidence[:, 1:]) >= _MIN_ANKLE_CONFIDENCE
    return np.where(sees.any(0), np.where(sees, contacts, 1).min(0), contacts[0])
