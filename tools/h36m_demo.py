"""Build a miniature of Human3.6M from the demo's footage, for `make h36m-demo` and the tests.

    python -m tools.h36m_demo FOLDER

The folder gets one example of each file that the paper's experiment reads (docs/paper.md):

    data/h36m/<subject>/Videos/<action>.60457274.mp4
    data/h36m/<subject>/MyPoseFeatures/D3_Positions/<action>.cdf
    stand-ins/metro_estimates_h36m/<subject>/<action>.60457274_results.npz
    stand-ins/dcpose_estimates_h36m/<subject>/result_<action>.60457274.json

No file is from Human3.6M. The videos are the demo's, as Human3.6M's camera would have filmed them
from the same place. The labels are the demo's ground truth. The estimates are MediaPipe's, in the
formats of METRO and DCPose. The demo's 60 frames per second are declared to be Human3.6M's 50.
"""

import json
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
import torch
from cdflib.cdfwrite import CDF
from jaxtyping import Float

from flowpose.arrays import Joints2D, Joints3D
from flowpose.geometry.skeletons import HIPS, MEDIAPIPE_33, METRO_14, Skeleton, convert_joints
from flowpose.geometry.weak_perspective import CROP_SIZE
from flowpose.io.datasets.h36m_cameras import H36mCamera
from flowpose.io.datasets.h36m_intrinsics import INTRINSICS
from flowpose.io.datasets.h36m_labels import H36M_32
from flowpose.io.datasets.joint_labels import read_multiview
from flowpose.io.video.encoding import create_video
from flowpose.paper.optimisation import fit_weak_perspective
from flowpose.people.sources.metro_dcpose import DCPOSE_17
from flowpose.settings.downloads import DEMO_VIDEO
from planning.human36m import PAPER_ESTIMATES
from tools import ROOT

CAMERA, FPS = "60457274", 50
# The authors have estimates for these frames of each video.
ESTIMATED_FRAMES = slice(1, None, 5)
_TRUTH, _MEDIAPIPE = (ROOT / "resources/demo" / name for name in ("multiview.npz", "mediapipe.npz"))
# The person fills this part of the side of METRO's crop.
_PERSON_PER_CROP = 0.7
# The demo's ground truth has 14 joints. Each other joint of the 32 is the mean of some of these.
_MISSING_JOINTS = {
    "pelvis": "r_hip l_hip",
    "spine": "r_hip l_hip r_shoulder l_shoulder",
    "nose": "neck head",
    **{f"{side}_{end}": f"{side}_ankle" for side in "rl" for end in ("toe_base", "toe")},
    **{f"{side}_{end}": f"{side}_wrist" for side in "rl" for end in ("thumb", "hand")},
}


@dataclass(frozen=True)
class Recording:
    """One video of the miniature.

    Attributes:
        subject: S9 or S11.
        action: A name from Human3.6M's files, such as "Walking 1". It need not fit the motion.
        view: The camera of the demo whose footage is used, such as "cam01".
        frames: The frames of that footage.
    """

    subject: str
    action: str
    view: str
    frames: range = range(17)

    def read_truth(self) -> Joints3D:
        """Read the true joints in all frames, in m and in the axes of the camera."""
        return read_multiview(_TRUTH, self.view).joints_3d[self.frames]

    def read_mediapipe(self, name: str) -> np.ndarray:
        """Read an array of resources/demo/mediapipe.npz, in the frames that have estimates."""
        with np.load(_MEDIAPIPE) as arrays:
            view = list(arrays["cameras"]).index(self.view)
            return arrays[name][view, self.frames][ESTIMATED_FRAMES]


RECORDINGS = Recording("S9", "Posing", "cam01"), Recording("S11", "Greeting", "cam04")


class _CameraChange:
    """Converts px between a camera of the demo, and Human3.6M's camera in the same place.

    Apart from the distortion of both lenses, that is a scale and a shift.
    """

    def __init__(self, view: str, camera: H36mCamera) -> None:
        with np.load(_TRUTH) as arrays:
            n = list(arrays["cameras"]).index(view)
            self._matrix, self._distortion = arrays["K"][n], arrays["distortion"][n]
            self._scale = arrays["video_to_calibration_scale"][n]
            self._offset = arrays["video_to_calibration_offset_px"][n]
        self._camera = camera

    def to_human36m(self, pixels: Float[np.ndarray, "T J 2"]) -> Float[np.ndarray, "T J 2"]:
        """Convert px of the demo's video to px of Human3.6M's camera."""
        calibrated = (pixels.reshape(-1, 1, 2) + self._offset) * self._scale
        rays = cv2.undistortPoints(calibrated, self._matrix, self._distortion)
        return self._camera.project(cv2.convertPointsToHomogeneous(rays)).reshape(pixels.shape)

    def locate_sources(self) -> Float[np.ndarray, "H W 2"]:
        """Find where each pixel of Human3.6M's camera is in the demo's video, px."""
        (width, height), (fx, fy, cx, cy) = INTRINSICS[CAMERA]
        grid = np.dstack(np.meshgrid(np.arange(width), np.arange(height))).astype(float)
        matrix, (k1, k2, k3) = np.array([[fx, 0, cx], [0, fy, cy], [0, 0, 1]]), self._camera.radial
        # The tangential distortion is left out. It moves a pixel by less than 1 px.
        rays = cv2.undistortPoints(grid.reshape(-1, 1, 2), matrix, np.array([k1, k2, 0, 0, k3]))
        points, zero = cv2.convertPointsToHomogeneous(rays), np.zeros(3)
        calibrated, _ = cv2.projectPoints(points, zero, zero, self._matrix, self._distortion)
        return (calibrated / self._scale - self._offset).reshape(grid.shape).astype(np.float32)


def write_miniature(
    folder: Path, footage: Path, recordings: Sequence[Recording] = RECORDINGS
) -> None:
    """Write the videos, the labels and the estimates of some recordings.

    Args:
        folder: Where the files go; the docstring of this module lists them.
        footage: The folder with the demo's videos, such as cam01.mp4.
        recordings: The subjects and actions, each with its part of the footage.
    """
    for recording in recordings:
        subject, action = recording.subject, recording.action
        files = [
            f"data/h36m/{subject}/Videos/{action}.{CAMERA}.mp4",
            f"data/h36m/{subject}/MyPoseFeatures/D3_Positions/{action}.cdf",
            *(f"stand-ins/{source['file']}" for source in PAPER_ESTIMATES.values()),
        ]
        paths = [folder / file.format(camera=CAMERA, **vars(recording)) for file in files]
        for path in paths:
            path.parent.mkdir(parents=True, exist_ok=True)
        video, labels, metro, dcpose = paths

        camera = H36mCamera(subject, CAMERA)
        change = _CameraChange(recording.view, camera)
        _write_video(video, footage / f"{recording.view}.mp4", recording.frames, change)
        _write_labels(labels, camera.to_world(recording.read_truth()))
        pixels = change.to_human36m(recording.read_mediapipe("image_px"))
        joints = convert_joints(recording.read_mediapipe("world_m"), MEDIAPIPE_33, METRO_14)
        _write_metro(metro, joints, convert_joints(pixels, MEDIAPIPE_33, METRO_14))
        _write_dcpose(dcpose, np.dstack([pixels, recording.read_mediapipe("visibility")]))


def _write_video(path: Path, source: Path, frames: range, change: _CameraChange) -> None:
    """Write some frames of a video as Human3.6M's camera sees them, with grey beside them."""
    capture, sources = cv2.VideoCapture(str(source)), change.locate_sources()
    with create_video(path, INTRINSICS[CAMERA][0], FPS, title=path.stem) as add_frame:
        for n in range(frames.stop):
            is_read, image = capture.read()
            if not is_read:
                sys.exit(f"{source}: cannot read frame {n} (run: snakemake --cores 1 {source})")
            if (t := n - frames.start) >= 0:
                image = cv2.remap(image, sources, None, cv2.INTER_LINEAR, borderValue=[128] * 3)
                add_frame(cv2.cvtColor(image, cv2.COLOR_BGR2RGB), t / FPS, (t + 1) / FPS)


def _write_labels(path: Path, joints_world: Joints3D) -> None:
    """Write joints in m as D3_Positions: one CDF record with 32 joints in each frame, in mm."""
    joints = []
    for name in (name.rstrip("*") for name in H36M_32.joints):
        sources = [METRO_14.index[source] for source in _MISSING_JOINTS.get(name, name).split()]
        joints.append(joints_world[:, sources].mean(1))
    record = 1000 * np.hstack(joints).astype(np.float32)
    variable = {
        "Variable": "Pose",
        "Data_Type": CDF.CDF_FLOAT,
        "Num_Elements": 1,
        "Rec_Vary": True,
        "Dim_Sizes": list(record.shape),
        # Compressed data would contain the time of writing, and so repeat the jobs in each run.
        "Compress": 0,
    }
    cdf = CDF(path, delete=True)
    cdf.write_var(variable, var_data=record[None])
    cdf.close()


def _write_metro(path: Path, joints: Joints3D, pixels: Joints2D) -> None:
    """Write joints in m as METRO's results, with the crops and cameras that project them to px."""
    joints = joints - joints[:, list(HIPS)].mean(1, keepdims=True)
    low, high = pixels.min(1), pixels.max(1)
    scales = _PERSON_PER_CROP * CROP_SIZE / (high - low).max(1)
    centres = np.rint((low + high) / 2 * scales[:, None]).astype(int)
    in_crops = pixels * scales[:, None, None] - centres[:, None]
    results = {}
    for t, camera in enumerate(fit_weak_perspective(joints, in_crops).parameters):
        record = {
            "pred_3d_joints_from_smpl": torch.tensor(joints[None, t]),
            "pred_camera": torch.tensor(camera),
            "proc_param": {"scale": scales[t], "start_pt": centres[t], "img_size": CROP_SIZE},
        }
        results[t] = {0: record}
    np.savez(path, results=np.array(results, object))


def _write_dcpose(path: Path, keypoints: Float[np.ndarray, "T 33 3"]) -> None:
    """Write MediaPipe's keypoints (x and y in px, and a confidence) as DCPose's results."""
    skeleton = Skeleton(tuple(name.removesuffix("_posetrack") for name in DCPOSE_17.joints))
    entries = [
        {"image_path": f"{t:08}.jpg", "keypoints": points.tolist()}
        for t, points in enumerate(convert_joints(keypoints, MEDIAPIPE_33, skeleton))
    ]
    path.write_text(json.dumps({"Info": entries}))


if __name__ == "__main__":
    write_miniature(Path(sys.argv[1]), Path(DEMO_VIDEO).parent)
