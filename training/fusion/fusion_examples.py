"""Turn a rendered image pair into the inputs that the fusion network gets in a real run.

These inputs are crops around the person, an initial optical flow, and a pose with simulated errors.
The training and the validation share this module. The unnamed numbers in it are the ranges of
random choices.
"""

from contextlib import AbstractContextManager
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
from jaxtyping import Float
from numpy.random import Generator

from flowpose.api.networks import load_estimator
from flowpose.arrays import Flow, Frame, Mask
from flowpose.flow.dis import DenseInverseSearch
from flowpose.flow.estimator import Estimator
from flowpose.geometry.crop_flow import compute_still_flow, convert_flow
from flowpose.geometry.frames import CropTransform, TrackingCrop
from flowpose.geometry.vectors import norm
from flowpose.geometry.warping import warp
from flowpose.guided.adaptation.candidates import resize_flow
from flowpose.guided.adaptation.fusion import Chooser
from flowpose.guided.adaptation.image_fusion import fuse_image
from flowpose.guided.adaptation.limbs import Body, RenderedLimbs
from flowpose.guided.adaptation.person_fusion import PersonFusion
from flowpose.settings import FlowSettings
from flowpose.settings.parts import FLOWS
from flowpose.types.pose import Pose
from training.fusion.compositing import SIZE_PX, draw_noise, log_uniform

CROP_SIZE_PX = 192, 288
# The METRO_14 joints of each limb, from its end to the trunk.
LIMBS = [0, 1], [5, 4], [6, 7], [11, 10]
# What may be wrong with a pose besides its noise, and how often.
FAULTS = {
    "none": 0.62,
    "swapped legs": 0.06,
    "swapped arms": 0.02,
    "wrong limbs": 0.14,
    "missing limbs": 0.04,
    "wrong motion": 0.05,
    "beside the person": 0.07,
}

# A rendered pair: the arrays `images`, `flow`, `person`, `joints_3d` and `joints_2d`, as
# `make_pair` in render_pairs.py returns them.
Pair = dict[str, np.ndarray]


class Example(NamedTuple):
    """One training example for the flow fusion on a person's crop: its inputs and its ground truth.

    All flows have the shape (H, W, 2), and are in pixels of the crops.

    Attributes:
        images: The RGB crops of both frames.
        limbs: The limbs of the simulated pose and their motion, drawn at half the size of the
            crops.
        initial_flow: The estimated flow that the fusion should improve.
        still_flow: The flow that the movement of the crop alone causes.
        true_flow: The rendered ground truth.
        person: The true mask of the person in the first crop.
    """

    images: tuple[Frame, Frame]
    limbs: RenderedLimbs
    initial_flow: Flow
    still_flow: Flow
    true_flow: Flow
    person: Mask

    def adapt(self, choose: Chooser, estimator: Estimator, use_pose_motion: bool = True) -> Flow:
        """Improve the example's initial flow by pose-guided fusion, as the guided method does.

        Args:
            choose: The network that weights the candidate flows.
            estimator: The flow estimator that runs on the crops, such as DIS or RAFT.
            use_pose_motion: If false, the pose only says where the limbs are, and not how they
                move.

        Returns:
            The fused flow in pixels of the crops, or the initial flow if no limb is inside the
            crop.
        """
        if not self.limbs.mask.any():
            return self.initial_flow
        fusion = PersonFusion(
            self.images,
            self.limbs,
            self.initial_flow,
            self.still_flow,
            choose,
            is_network=bool(estimator.precision),
            use_pose_motion=use_pose_motion,
        )
        estimated = estimator.estimate_forward(*map(estimator.encode, self.images), fusion.start)
        return fusion.fuse(estimated)


class IdealNetwork(DenseInverseSearch):
    """A simulated flow network, better than RAFT, that returns the true flow with small errors.

    Such a flow teaches the fusion network not to spoil a flow that is already good.

    Args:
        rng: The random generator for the errors.
        true_flow: The ground truth of the crops in pixels, shape (H, W, 2).
    """

    precision = "float32"

    def __init__(self, rng: Generator, true_flow: Flow) -> None:
        self.rng, self.true_flow = rng, true_flow

    def estimate_forward(self, *_: np.ndarray) -> Flow:
        """Return the true flow with displaced and blurred boundaries, plus a smooth error."""
        shift, error = (cv2.resize(draw_noise(self.rng, 20, 2), CROP_SIZE_PX) for _ in range(2))
        flow = cv2.GaussianBlur(warp(self.true_flow, 0.7 * shift), (0, 0), 0.7)
        return flow + log_uniform(self.rng, 0.05, 0.8) * error


def open_raft() -> AbstractContextManager[Estimator]:
    """Open RAFT with the preset `raft-int8` on the CPU, downloading its weights if needed."""
    return load_estimator(FlowSettings(**FLOWS["raft-int8"]), None, "cpu")


def load_pair(rng: Generator, file: Path) -> Pair:
    """Read a rendered image pair with its ground truth, and augment it at random.

    Args:
        rng: The random generator for the change of colours and the mirroring.
        file: An npz file that render_pairs.py has written.

    Returns:
        The arrays `images`, `flow`, `person`, `joints_3d` and `joints_2d`.
    """
    with np.load(file) as content:
        return augment(rng, dict(content))


def estimate_initial_flow(
    rng: Generator, pair: Pair, estimator: Estimator, choose: Chooser
) -> Flow:
    """Estimate the optical flow of a whole rendered pair, at a random and often lower resolution.

    Args:
        rng: The random generator for the resolution.
        pair: The rendered pair, of which only the images are used.
        estimator: A flow network, or DIS.
        choose: The fusion network. As in the guided method, it improves the flow of DIS, but not
            that of a flow network.

    Returns:
        The flow at the pair's full size, in pixels, shape (H, W, 2).
    """
    # RAFT gets only two sizes, because OpenVINO must prepare the network anew for each size.
    width = rng.choice([160, 240] if estimator.precision else [128, 192, 256, 320, 320, 320])
    frame = CropTransform.from_video_size(SIZE_PX, None, int(width))
    frames = tuple(estimator.encode(frame.apply(image)) for image in pair["images"])
    flow = (
        estimator.estimate_forward(*frames) if estimator.precision else fuse_image(frames, choose)
    )
    return resize_flow(flow, SIZE_PX[::-1])


def make_example(rng: Generator, pair: Pair, initial_flow: Flow, fault: str) -> Example:
    """Make a training example from a rendered pair: crop the person, and simulate a noisy pose.

    Args:
        rng: The random generator for the position of the crops and the errors of the pose.
        pair: The rendered images with their ground truth.
        initial_flow: The estimated flow of the whole pair in its pixels, shape (H, W, 2).
        fault: The gross error that the pose gets besides its noise, a key of `FAULTS`.

    Returns:
        The crops, the drawn limbs, and the flows converted to the crops.
    """
    video = (CropTransform((0, 0, *SIZE_PX)),) * 2
    crop = place_crops(rng, pair["joints_2d"])
    crops = crop.at(0), crop.at(1)
    # The limbs are drawn at half the size.
    joints = (crop.to_frame(pair["joints_2d"]) + 0.5) / 2 - 0.5
    motion = np.diff(pair["joints_2d"], axis=0)[0] / 2
    pose = simulate_pose(rng, Pose(pair["joints_3d"], np.zeros((2, 3)), joints), motion, fault)
    shape = CROP_SIZE_PX[1] // 2, CROP_SIZE_PX[0] // 2
    return Example(
        tuple(crops[t].apply(pair["images"][t]).copy() for t in range(2)),
        Body(pose).render(0, shape),
        convert_flow(initial_flow, video, crops),
        compute_still_flow(crops),
        convert_flow(pair["flow"], video, crops),
        crops[0].apply(np.dstack([pair["person"].view(np.uint8)] * 3))[..., 0] > 0,
    )


def augment(rng: Generator, pair: Pair) -> Pair:
    """Change the hue and the saturation of a rendered pair at random, and mirror half of the pairs.

    Args:
        rng: The random generator for these choices.
        pair: The images with their ground truth. This dictionary is modified.

    Returns:
        The augmented pair, with its flow in float32. Mirroring also applies to the flow, the mask
        and the joints, but the left and right joints do not exchange their names.
    """
    saturation = min(rng.uniform(0.1, 1.6), 1)
    mixing = saturation * rng.permutation(np.eye(3)) + (1 - saturation) / 3
    pair["images"] = [cv2.transform(image, mixing) for image in pair["images"]]
    pair["flow"] = pair["flow"].astype(np.float32)
    if rng.random() < 0.5:
        return pair
    return {
        "images": [cv2.flip(image, 1) for image in pair["images"]],
        "flow": cv2.transform(cv2.flip(pair["flow"], 1), np.diag([-1.0, 1.0])),
        "person": pair["person"][:, ::-1],
        "joints_3d": pair["joints_3d"] * [-1, 1, 1],
        "joints_2d": pair["joints_2d"] * [-1, 1] + [SIZE_PX[0] - 1, 0],
    }


def place_crops(rng: Generator, joints: Float[np.ndarray, "2 14 2"]) -> TrackingCrop:
    """Place a crop around the person in each of two frames, with jitter as in a real run.

    Args:
        rng: The random generator for the jitter.
        joints: The 2D joints of both frames in pixels.

    Returns:
        Two crops of 192 x 288 pixels, which lie inside the image.
    """
    centres = rng.normal((joints.min(1) + joints.max(1)) / 2, 2)
    corners = (centres - np.divide(CROP_SIZE_PX, 2)).clip(0, np.subtract(SIZE_PX, CROP_SIZE_PX))
    return TrackingCrop(np.c_[corners.astype(int), [CROP_SIZE_PX] * 2], CROP_SIZE_PX)


def simulate_pose(
    rng: Generator, true: Pose, motion_px: Float[np.ndarray, "14 2"], fault: str
) -> Pose:
    """Add the typical errors of an estimated pose to the true pose of two frames.

    Each joint gets an offset that both frames share, and an error in its motion that grows with its
    speed.

    Args:
        rng: The random generator for the errors.
        true: The true pose of both frames.
        motion_px: The displacement of each joint between the frames, at the scale of
            `true.joints_2d`.
        fault: An additional gross error, such as "swapped legs" or "none", a key of `FAULTS`.

    Returns:
        The pose with errors in its 3D and 2D joints. Missing limbs are NaN.
    """
    errors = np.tile(rng.uniform(0.008, 0.04) * rng.standard_t(6, (14, 3)), (2, 1, 1))  # m
    errors[..., 2] *= 2.5
    motion_m, roughness = motion_px / true.px_per_m[0], log_uniform(rng, 0.4, 2.5)
    # The refinement smooths the pose, so it shortens the motion.
    errors[1, :, :2] -= roughness * rng.uniform(0, 0.25) * motion_m
    sigma_m = roughness * (0.003 + 0.14 * norm(motion_m))
    errors[1] += sigma_m[:, None] * (rng.standard_t(4, (14, 3)) + rng.normal(0, 0.5, 3))
    limbs, order = rng.choice(LIMBS, rng.integers(1, 3)), np.arange(14)
    match fault:
        case "swapped legs":
            order[:6] = 5, 4, 3, 2, 1, 0
        case "swapped arms":
            order[6:12] = 11, 10, 9, 8, 7, 6
        case "wrong limbs":
            offsets = rng.normal(0, 0.15, (len(limbs), 2, 3))
            errors[:, limbs] += rng.normal([offsets, offsets], 0.04)
        case "missing limbs":
            errors[:, limbs] = np.nan
        case "wrong motion":
            errors[1] += rng.normal(rng.normal(0, 0.06, 3), 0.04 * rng.random(), (14, 3))
        case "beside the person":
            errors[..., :2] += rng.choice([-1, 1]) * rng.uniform(0.1, 0.6), rng.normal(0, 0.1)
    joints_3d = true.joints_3d + errors
    joints_2d = true.joints_2d + true.px_per_m[0] * errors[..., :2]
    joints_3d[1], joints_2d[1] = joints_3d[1, order], joints_2d[1, order]
    return Pose(joints_3d, true.root_translation, joints_2d)
