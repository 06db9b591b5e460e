"""Build a miniature of Human3.6M from the demo's footage, for `make h36m-demo` and the tests.

    python -m tools.h36m_demo FOLDER

The miniature lets the paper's whole workflow run without the licensed data set. For each of two
recordings, FOLDER gets the files that the paper's experiment reads
(docs/reference/authors-code.md):

    data/h36m/<subject>/Videos/<action>.60457274.mp4
    data/h36m/<subject>/MyPoseFeatures/D3_Positions/<action>.cdf
    stand-ins/metro_estimates_h36m/<subject>/<action>.60457274_results.npz
    stand-ins/dcpose_estimates_h36m/<subject>/result_<action>.60457274.json

No file is from Human3.6M. The videos are the demo's, warped as if Human3.6M's camera had filmed
them from the same place. The labels are the demo's ground truth. The estimates are MediaPipe's,
written in the formats of METRO and DCPose. The demo's 60 frames per second are declared to be
Human3.6M's 50.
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
from flowpose.estimates.sources.metro_dcpose import DCPOSE_17
from flowpose.geometry.skeletons import HIPS, MEDIAPIPE_33, METRO_14, Skeleton, convert_joints
from flowpose.geometry.weak_perspective import CROP_SIZE, fit_weak_perspective
from flowpose.labels.datasets.h36m_cameras import H36mCamera
from flowpose.labels.datasets.h36m_labels import H36M_32
from flowpose.labels.datasets.h36m_names import INTRINSICS
from flowpose.labels.datasets.joint_labels import read_multiview
from flowpose.settings.downloads import DEMO_VIDEO
from flowpose.viz.encoding import create_video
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
    """One video of the miniature Human3.6M, and the part of the demo's footage that it shows.

    Attributes:
        subject: The name of a test subject of Human3.6M, "S9" or "S11".
        action: A name from Human3.6M's files, such as "Walking 1". It need not fit the motion.
        view: The camera of the demo whose footage is used, such as "cam01".
        frames: The indices of the frames that are taken from that footage.
    """

    subject: str
    action: str
    view: str
    frames: range = range(17)

    def read_truth(self) -> Joints3D:
        """Read the true joints of the recording in camera coordinates: metres, shape (T, 14, 3)."""
        return read_multiview(_TRUTH, self.view).joints_3d[self.frames]

    def read_mediapipe(self, name: str) -> np.ndarray:
        """Read MediaPipe's stored estimates for every fifth frame, starting with the second.

        The paper's authors have estimates for just these frames of a video.

        Args:
            name: The array in resources/demo/mediapipe.npz: "image_px", "world_m" or "visibility".
        """
        with np.load(_MEDIAPIPE) as arrays:
            view = list(arrays["cameras"]).index(self.view)
            return arrays[name][view, self.frames][ESTIMATED_FRAMES]


RECORDINGS = Recording("S9", "Posing", "cam01"), Recording("S11", "Greeting", "cam04")


class _CameraChange:
    """Converts pixels between a camera of the demo and a Human3.6M camera in the same place.

    The two cameras differ only in their intrinsics. Apart from the distortion of both lenses, the
    conversion is a scaling and a shift.

    Args:
        view: The name of the demo's camera, such as "cam01".
        camera: The Human3.6M camera whose intrinsics are imitated.
    """

    def __init__(self, view: str, camera: H36mCamera) -> None:
        with np.load(_TRUTH) as arrays:
            n = list(arrays["cameras"]).index(view)
            self._matrix, self._distortion = arrays["K"][n], arrays["distortion"][n]
            self._scale = arrays["video_to_calibration_scale"][n]
            self._offset = arrays["video_to_calibration_offset_px"][n]
        self._camera = camera

    def to_human36m(self, pixels: Float[np.ndarray, "T J 2"]) -> Float[np.ndarray, "T J 2"]:
        """Convert points from pixels of the demo's video to pixels of the Human3.6M camera."""
        calibrated = (pixels.reshape(-1, 1, 2) + self._offset) * self._scale
        rays = cv2.undistortPoints(calibrated, self._matrix, self._distortion)
        return self._camera.project(cv2.convertPointsToHomogeneous(rays)).reshape(pixels.shape)

    def locate_sources(self) -> Float[np.ndarray, "H W 2"]:
        """Find each pixel of the Human3.6M camera in the demo's video, as a map for `cv2.remap`."""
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
    """Write the videos, labels and pose estimates of a miniature Human3.6M, made from the demo.

    Args:
        folder: The output folder. The videos and labels go to data/h36m, and the estimates in the
            formats of METRO and DCPose go to stand-ins.
        footage: The folder with the demo's videos, such as cam01.mp4.
        recordings: The subjects and actions to write, each with its part of the footage.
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
    """Write some frames of a demo video, warped to the Human3.6M camera and padded with grey."""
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
    """Write true joints as a CDF file in the format of Human3.6M's D3_Positions.

    The file has one record, with 32 joints per frame in mm. Joints that the demo lacks are filled
    with the mean of nearby joints.
    """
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
    """Write estimated poses as an npz file in the format of METRO's results.

    Each frame gets a crop around the person, and a weak-perspective camera that is fitted to
    project the 3D joints onto the 2D joints.

    Args:
        path: The file to write.
        joints: The 3D `METRO_14` joints in metres, shape (T, 14, 3).
        pixels: The 2D joints in pixels of the video, shape (T, 14, 2).
    """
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
    """Write MediaPipe's keypoints (x, y in pixels, and confidence) in DCPose's JSON format."""
    skeleton = Skeleton(tuple(name.removesuffix("_posetrack") for name in DCPOSE_17.joints))
    entries = [
        {"image_path": f"{t:08}.jpg", "keypoints": points.tolist()}
        for t, points in enumerate(convert_joints(keypoints, MEDIAPIPE_33, skeleton))
    ]
    path.write_text(json.dumps({"Info": entries}))


if __name__ == "__main__":
    write_miniature(Path(sys.argv[1]), Path(DEMO_VIDEO).parent)
