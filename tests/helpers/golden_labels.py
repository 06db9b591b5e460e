"""Compare cameras and projected labels of Human3.6M with those of VideoPose3D's script."""

from collections.abc import Iterator
from pathlib import Path

import numpy as np
from golden_compare import LABEL_M, LABEL_PX, Row, absolute

from flowpose.geometry.skeletons import HUMAN36M_17
from flowpose.labels.datasets.h36m_cameras import H36mCamera
from flowpose.labels.datasets.h36m_labels import H36M_32
from flowpose.labels.datasets.h36m_names import CAMERAS


def check_labels(path: Path) -> Iterator[Row]:
    """Compare every camera, and the joints in its coordinates and in the image."""
    case = np.load(path, allow_pickle=False)
    for key in (key for key in case if key.startswith("cam/") and key.endswith("/res")):
        _, subject, index, _ = key.split("/")
        yield from _compare_camera(case, subject, int(index))
    for key in (key for key in case if key.startswith(("cam3d_32/", "pos2d_32/", "pos2d/"))):
        kind, subject, action, index = key.split("/")
        camera = H36mCamera(subject, CAMERAS[int(index)])
        skeleton = H36M_32 if kind.endswith("_32") else HUMAN36M_17
        kept = [H36M_32.index[joint] for joint in skeleton.joints]
        joints_camera = camera.from_world(case[f"pos3d/{subject}/{action}"][:, kept])
        if kind == "cam3d_32":
            yield absolute(f"{key} (m)", joints_camera, case[key], LABEL_M)
        else:
            yield absolute(f"{key} (px)", camera.project(joints_camera), case[key], LABEL_PX)


def _compare_camera(case, subject: str, index: int) -> Iterator[Row]:
    name = f"cam/{subject}/{index}/"
    camera = H36mCamera(subject, CAMERAS[index])
    intrinsic = np.concatenate(
        [camera.focal_length, camera.principal_point, camera.radial, camera.tangential]
    )
    yield absolute(f"{name}res", camera.size, case[f"{name}res"], 0)
    yield absolute(f"{name}orientation", camera.orientation, case[f"{name}orientation"], 0)
    yield absolute(f"{name}translation", camera.position, case[f"{name}translation"], 0)
    yield absolute(f"{name}intrinsic", intrinsic, case[f"{name}intrinsic"], 0)
