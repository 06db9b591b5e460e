"""The example code of docs/own-estimates.md, on a video of a moving dot."""

import re
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest
from video_files import write_video

from flowpose.geometry.skeletons import COCO_17, Skeleton
from flowpose.readers.poses import read_npz_detections

DOCS = Path(__file__).parents[3] / "docs"
TEXT = (DOCS / "own-estimates.md").read_text()
DOT_POSITIONS = np.array([(10, 20), (12, 20), (40, 30)])

RTMLIB = """
import numpy as np

class Body:
    def det_model(self, frame):
        return np.array([[0, 0, 2, 2], [9, 0, 15, 20]]) if frame.any() else []

    def pose_model(self, frame, bboxes):
        ((x, *_),) = bboxes
        return np.array([[[x, j] for j in range(17)]]), np.full((1, 17), 1.1)
"""


@pytest.fixture
def run(tmp_path):
    """Runs an example of the document beside the video `walk.mp4`."""
    images = np.zeros((4, 48, 64, 3), np.uint8)
    for image, (x, y) in zip(images, DOT_POSITIONS, strict=False):
        image[y, x] = 255
    write_video(tmp_path / "walk.mkv", images, "ffv1", pixels="yuv444p").rename(
        tmp_path / "walk.mp4"
    )

    def example(tool):
        code = re.search(rf"## Example: {tool}\n.*?```python\n(.*?)```", TEXT, re.DOTALL)[1]
        assert len(code.strip().splitlines()) <= 16
        subprocess.run([sys.executable, "-c", code], cwd=tmp_path, check=True)
        return tmp_path / "walk.npz"

    return example


def test_the_example_with_rtmlib(run, tmp_path):
    """Its stand-in finds a small and a large person; nobody in frame 3."""
    (tmp_path / "rtmlib.py").write_text(RTMLIB)
    detections = read_npz_detections(run("rtmlib"))
    assert detections.detected.all(1).tolist() == [True, True, True, False]
    np.testing.assert_array_equal(detections.points[0], [[9, j] for j in range(17)])
    assert (detections.confidence[:3] == 1).all()
    assert detections.skeleton == Skeleton.with_midpoints(COCO_17.joints)
