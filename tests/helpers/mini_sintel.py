"""A mini MPI-Sintel dataset with the folders, names and sizes of the real one.

    python tests/helpers/mini_sintel.py
    snakemake --cores 2 results/table.csv --configfile data/mini-sintel/config.yaml

The folder data/mini-sintel gets, for each scene,

    training/final/<scene>/frame_0001.png, ...
    training/flow/<scene>/frame_0001.flo, ...         one fewer than images
    training/occlusions/<scene>/frame_0001.png, ...   as many as flows

and what MPI-Sintel lacks: estimates/<scene>.npz, an estimate of the pose in 3D and in 2D, and
persons/<scene>/frame_0001.png, masks of the person. The person is a rendered doll, so
that the motion of every pixel is known exactly.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import cv2
import doll_body as body
import doll_render as render
import flow_images as files
import numpy as np
import yaml

FOLDER = Path("data", "mini-sintel")
SCENES = ("alley_2", "bamboo_2", "cave_2", "cave_4")
_WALK = {"speed": 0.55, "stride": 0.32, "sway": 0.3}
_MOTIONS = (
    body.Motion(0.3, start=(-0.2, 0.2), **_WALK),
    body.Motion(-2.2, start=(0.3, 0.5), **_WALK),
    body.Motion(-2.3, arms=(1.0, 2.2, 1.0, 2.2)),
    body.Motion(-1.3, sway=0.2, arms=(0.0, 0.3, 1.2, 1.5)),
)
# Names of the joints `body.METRO_14`.
_JOINTS = (
    *("r_ankle", "r_knee", "r_hip", "l_hip", "l_knee", "l_ankle"),
    *("r_wrist", "r_elbow", "r_shoulder", "l_shoulder", "l_elbow", "l_wrist", "neck", "head"),
)
# The doll has 50 frames per second, Sintel 24.
_STEP = 2
# Error of the 2D joints, px.
_NOISE_PX = 2.0


class _Camera(body.Camera):
    """The doll's camera, with images of Sintel's size."""

    size = (1024, 436)
    focal_px = np.array([800.0, 800.0])
    centre_px = np.array([560.0, 303.0])


def mini_config(scenes: Sequence[str] = SCENES) -> dict[str, Any]:
    """config/sintel.yaml with the scenes' own estimates, and frames of half the size.

    RAFT is the demo's, which was not trained on these scenes.
    """
    text = (Path(__file__).parents[2] / "config" / "sintel.yaml").read_text()
    # Not where the real dataset may be.
    given = yaml.safe_load(text.replace("data/sintel", str(FOLDER)))
    estimate = {"format": "npz", "file": f"{FOLDER}/estimates/{{sequence}}.npz"}
    return given | {
        "dataset": "mini-sintel",
        "sequences": {scene: given["sequences"][scene] for scene in scenes},
        "frames": given["frames"] | {"width": _Camera.size[0] // 2},
        "estimators": {"noisy": {"pose": estimate, "keypoints": estimate}},
        "follow": None,
        "flows": {},
        "downloads": {},
        "methods": [{"algorithm": "guided", "estimator": "noisy"}],
    }


def write_scenes(folder: Path | str, n_frames: int, scenes: Sequence[str] = SCENES) -> None:
    """Write scenes of `n_frames` images each, the same every time."""
    for scene in scenes:
        _write_scene(Path(folder), scene, n_frames, np.random.default_rng([*scene.encode()]))


def _write_scene(folder: Path, scene: str, n_frames: int, rng: np.random.Generator) -> None:
    kinds = ("final", "flow", "occlusions")
    images, flows, occlusions = (folder / "training" / kind / scene for kind in kinds)
    persons = folder / "persons" / scene
    for made in (images, flows, occlusions, persons, folder / "estimates"):
        made.mkdir(parents=True, exist_ok=True)
    h36m_camera = body.CAMERAS["S9"]
    camera = _Camera(h36m_camera.orientation, h36m_camera.position)
    doll = render.Doll(camera, rng)
    joints = camera.to_camera(_MOTIONS[SCENES.index(scene)].joints_world(_STEP * n_frames)[::_STEP])
    for t in range(n_frames):
        motion = doll.motion(joints[t], joints[min(t + 1, n_frames - 1)])
        name = f"frame_{t + 1:04}"
        cv2.imwrite(str(images / f"{name}.png"), doll.render(joints[t]))
        files.write_mask(persons / f"{name}.png", motion.person)
        if t + 1 < n_frames:
            cv2.writeOpticalFlow(str(flows / f"{name}.flo"), motion.flow)
            files.write_mask(occlusions / f"{name}.png", motion.occluded)
    points, pixels = joints[:, body.METRO_14], camera.to_pixels(joints)[:, body.METRO_14]
    np.savez(
        folder / "estimates" / f"{scene}.npz",
        joints=_JOINTS,
        joints_3d=points - points[:, :1] + body.pose_noise(points.shape, rng),
        joints_2d=pixels + rng.normal(0, _NOISE_PX, pixels.shape),
    )


if __name__ == "__main__":
    write_scenes(FOLDER, n_frames=13)
    for scene, sequence in (config := mini_config())["sequences"].items():
        sequence["true_flow"]["persons"] = f"{FOLDER}/persons/{scene}"
    (FOLDER / "config.yaml").write_text(yaml.safe_dump(config))
