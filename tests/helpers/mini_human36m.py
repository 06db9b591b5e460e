"""A small synthetic dataset in the formats of Human3.6M, to test and to measure.

    PYTHONPATH=workflow/scripts python tests/helpers/mini_human36m.py
    snakemake --cores 2 results/table.csv --configfile data/mini-human36m/config.yaml

The folder data/mini-human36m gets videos, labels, and estimates of METRO and DCPose for the
subjects S9 and S11 and the camera 60457274. docs/paper.md, 1 and 11, describes their formats:

    data/h36m/<subject>/Videos/<action>.60457274.mp4
    data/h36m/<subject>/MyPoseFeatures/D3_Positions/<action>.cdf
    metro_estimates_h36m/<subject>/<action>.60457274_results.npz
    dcpose_estimates_h36m/<subject>/result_<action>.60457274.json

The person is a doll whose joints move along sinusoids, so the ground truth is exact. The estimates
are the ground truth with noise. The files are the same in every run.
"""

import zlib
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from typing import Any

import doll_body as body
import doll_render as render
import mini_human36m_files as files
import numpy as np
import yaml
from jaxtyping import Float

from flowpose.io.datasets.h36m_cameras import H36mCamera
from flowpose.settings.parts import OWN_VIDEO, OWN_VIDEO_METHOD
from planning.human36m import PAPER_ESTIMATES

FOLDER = Path("data", "mini-human36m")
CAMERA, OTHER_CAMERA = "60457274", "54138969"
FIRST, STEP = 1, 5  # the frames that have estimates
# Errors of METRO's estimates, as root mean square in x, y, z, m. The first change slowly, the
# second ones are independent in each frame.
_DRIFT_M, _JITTER_M = np.array([0.018, 0.018, 0.05]), np.array([0.005, 0.005, 0.012])
_HIPS = [files.METRO_14.index(joint) for joint in (body.R_HIP, body.L_HIP)]
_BYSTANDER_PX = np.array([230, 0])
# Irregularities of estimates. They affect the frame ODD_FRAME of those that are used.
ODD_FRAME = 1
NO_METRO = "no METRO record"
TWO_PEOPLE = "two people for METRO"
NO_DETECTION = "no detection"
TWO_DETECTIONS = "two detections, the bystander's first"


@dataclass(frozen=True)
class Recording:
    """One action of a subject.

    Attributes:
        subject: S9 or S11.
        action: name in Human3.6M's files, without the camera.
        motion: how the person moves.
        device: device from which METRO's tensors are saved.
        amiss: irregularity of its estimates; empty if there is none.
        camera: the camera that films it.
    """

    subject: str
    action: str
    motion: body.Motion
    device: str = "cpu"
    amiss: str = ""
    camera: str = CAMERA

    @property
    def name(self) -> str:
        """Name of the recording's video."""
        return f"{self.action}.{self.camera}"


@dataclass(frozen=True)
class Truth:
    """The 32 joints of a recording.

    Attributes:
        world: in world coordinates, m.
        camera: in camera coordinates, m.
        pixels: in the video, px.
    """

    world: Float[np.ndarray, "F 32 3"]
    camera: Float[np.ndarray, "F 32 3"]
    pixels: Float[np.ndarray, "F 32 2"]

    @classmethod
    def of(cls, recording: Recording, n_frames: int) -> "Truth":
        """Compute the joints in every frame of a recording."""
        camera = _camera(recording.subject, recording.camera)
        world = recording.motion.joints_world(n_frames)
        points = camera.to_camera(world)
        return cls(world, points, camera.to_pixels(points))


def _walk(heading: float, x: float, y: float) -> body.Motion:
    return body.Motion(heading, speed=0.55, stride=0.32, sway=0.3, start=(x, y))


def _hold(heading: float) -> body.Motion:
    return body.Motion(heading, arms=(1.0, 2.2, 1.0, 2.2))


_POINT_RIGHT = body.Motion(-1.3, sway=0.2, arms=(0.0, 0.3, 1.2, 1.5))
_POINT_LEFT = body.Motion(-1.8, sway=0.2, arms=(1.2, 1.4, 0.0, 0.3))
RECORDINGS = (
    Recording("S9", "Walking", _walk(0.3, -0.2, 0.2), device="cuda:0"),
    Recording("S9", "Walking 1", _walk(-2.2, 0.3, 0.5), amiss=TWO_PEOPLE),
    Recording("S9", "TakingPhoto 1", _hold(-2.3), amiss=NO_DETECTION),
    Recording("S9", "Directions 1", _POINT_RIGHT, amiss=TWO_DETECTIONS),
    # The label files that VideoPose3D makes lack this one (docs/paper.md, B17).
    Recording("S11", "Directions", _POINT_LEFT, device="cuda:0"),
    Recording("S11", "Walking 1", _walk(2.8, 0.4, -0.1)),
    Recording("S11", "TakingPhoto", _hold(-1.6), amiss=NO_METRO),
    Recording("S11", "WalkDog", _walk(-0.9, -0.5, 0.6), device="cuda:0"),
)


def write_data_set(
    folder: Path | str, n_frames: int = 30, recordings: Sequence[Recording] = RECORDINGS
) -> dict[Recording, float]:
    """Write a dataset.

    Args:
        folder: an empty folder.
        n_frames: length of each video. Every fifth frame is used, so 12 frames have three of them.
        recordings: the recordings to write.

    Returns:
        MPJPE of METRO's estimates of each recording, relative to the hips, mm
        (docs/paper.md, 10).
    """
    folder, errors = Path(folder), {}
    for subject in dict.fromkeys(recording.subject for recording in recordings):
        _make_folders(folder, subject)
        for recording in recordings:
            if recording.subject == subject:
                doll = _doll(subject, recording.camera)
                errors[recording] = _write(folder, recording, n_frames, doll)
    return errors


def _make_folders(folder: Path, subject: str) -> None:
    """Make the folders of a subject, and videos that flowpose must ignore."""
    for estimator in ("metro", "dcpose"):
        (folder / f"{estimator}_estimates_h36m" / subject).mkdir(parents=True)
    _labels(folder, subject).mkdir(parents=True)
    _videos(folder, subject).mkdir()
    for name in (f"_ALL.{CAMERA}", f"_ALL.{OTHER_CAMERA}", f"Walking 1.{OTHER_CAMERA}"):
        path = _videos(folder, subject) / f"{name}.mp4"
        render.write_video(path, np.zeros((3, 64, 64, 3), np.uint8), (64, 64))


def _labels(folder: Path, subject: str) -> Path:
    return folder / "data" / "h36m" / subject / "MyPoseFeatures" / "D3_Positions"


def _videos(folder: Path, subject: str) -> Path:
    return folder / "data" / "h36m" / subject / "Videos"


def _camera(subject: str, name: str) -> body.Camera:
    """The paper's camera, or another one in its true place but with the same lens."""
    if name == CAMERA:
        return body.CAMERAS[subject]
    true = H36mCamera(subject, name)
    return body.Camera(tuple(true.orientation.tolist()), tuple(true.position.tolist()))


@cache
def _doll(subject: str, camera: str = CAMERA) -> render.Doll:
    return render.Doll(_camera(subject, camera), np.random.default_rng(_seed(subject)))


def _seed(name: str) -> int:
    return zlib.crc32(name.encode())


def _write(folder: Path, recording: Recording, n_frames: int, doll: render.Doll) -> float:
    """Write all files of a recording. Returns the MPJPE of METRO's estimates, mm."""
    subject, name, truth = recording.subject, recording.name, Truth.of(recording, n_frames)
    video = _videos(folder, subject) / f"{name}.mp4"
    render.write_video(video, map(doll.render, truth.camera), body.Camera.size)
    files.write_labels(_labels(folder, subject) / f"{recording.action}.cdf", truth.world)
    rng = np.random.default_rng(_seed(f"{subject} {name}"))
    people, error = _metro(recording, truth, rng)
    results = folder / "metro_estimates_h36m" / subject / f"{name}_results.npz"
    files.write_metro(results, people, recording.device)
    detections = folder / "dcpose_estimates_h36m" / subject / f"result_{name}.json"
    files.write_dcpose(detections, _dcpose(recording, truth, rng))
    return error


def _metro(
    recording: Recording, truth: Truth, rng: np.random.Generator
) -> tuple[dict[int, list[dict]], float]:
    """METRO's records of the people in each frame that is used, and their MPJPE, mm."""
    joints = truth.camera[FIRST::STEP][:, files.METRO_14]
    joints = joints - joints[:, _HIPS].mean(1, keepdims=True)
    pixels = truth.pixels[FIRST::STEP][:, files.METRO_14]
    estimates = joints + pose_noise(joints.shape, rng)
    people = {t: [files.metro_record(estimates[t], pixels[t], rng)] for t in range(len(joints))}
    if recording.amiss == TWO_PEOPLE:
        beside = pixels[ODD_FRAME] + _BYSTANDER_PX
        people[ODD_FRAME].append(files.metro_record(joints[0], beside, rng))
    if recording.amiss == NO_METRO:
        del people[ODD_FRAME]
        # It is scored as it is interpolated.
        estimates[ODD_FRAME] = (estimates[ODD_FRAME - 1] + estimates[ODD_FRAME + 1]) / 2
    relative = estimates - estimates[:, _HIPS].mean(1, keepdims=True)
    errors = np.linalg.norm(relative - joints, axis=-1)
    return people, 1000 * float(errors.mean())


def pose_noise(shape: tuple[int, ...], rng: np.random.Generator) -> Float[np.ndarray, "T 14 3"]:
    """Errors of 3D joints, m, like those of an estimator that takes single frames."""
    time = np.arange(shape[0])[:, None, None] * STEP / body.FPS
    bias, sway = rng.standard_normal((2, *shape[1:]))
    phase = rng.uniform(0, 2 * np.pi, shape[1:])
    drift = bias + sway * np.sin(np.pi * time + phase)
    drift[:, _HIPS] *= 0.4  # estimates of the hips are the most accurate
    drift /= np.sqrt((drift**2).mean((0, 1)))
    return _DRIFT_M * drift + _JITTER_M * rng.standard_normal(shape)


def _dcpose(recording: Recording, truth: Truth, rng: np.random.Generator) -> list[dict]:
    """DCPose's entries for the people in each frame that is used."""
    entries = []
    for t, pixels in enumerate(truth.pixels[FIRST::STEP]):
        entry = files.dcpose_entry(t, pixels, rng)
        odd = recording.amiss if t == ODD_FRAME else ""
        if odd == TWO_DETECTIONS:
            entries.append(files.dcpose_entry(t, pixels + _BYSTANDER_PX, rng))
        if odd != NO_DETECTION:
            entries.append(entry)
    return entries


def locate_estimates(folder: Path | str) -> dict[str, Any]:
    """The estimator that reads the files of METRO and DCPose in a folder."""
    return {
        kind: source
        | {"file": f"{folder}/{source['file']}", "frames": {"first": FIRST, "step": STEP}}
        for kind, source in PAPER_ESTIMATES.items()
    }


def mini_config(folder: Path) -> dict[str, Any]:
    """A config of the dataset in a folder, with the flow and the size of frames of own videos."""
    return {
        "dataset": folder.name,
        "crop": "person",
        "follow": "metro",
        "frames": {"max_side": OWN_VIDEO["frames"]["max_side"]},
        "human36m": {
            "folder": f"{folder}/data/h36m",
            "raw": {subject: f"{folder}/data/h36m/{subject}" for subject in ("S9", "S11")},
        },
        "estimators": {"metro": locate_estimates(folder)},
        "methods": [OWN_VIDEO_METHOD | {"estimator": "metro"}],
    }


if __name__ == "__main__":
    write_data_set(FOLDER, 150, [replace(recording, amiss="") for recording in RECORDINGS])
    (FOLDER / "config.yaml").write_text(yaml.safe_dump(mini_config(FOLDER)))
