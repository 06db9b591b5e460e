"""Recognising a video by its content."""

import cv2
import numpy as np

from flowpose.frames.video.decoding import probe_video


def test_a_folder_is_recognised_by_its_images_and_not_by_their_names(tmp_path, rng):
    images = rng.integers(0, 255, (4, 16, 16, 3), np.uint8)
    folders = {"own": images, "renamed": images, "other": np.stack([*images[:3], images[0]])}
    found = {}
    for name, frames in folders.items():
        (tmp_path / name).mkdir()
        (tmp_path / name / "notes.txt").write_text(name)
        for t, frame in enumerate(frames):
            cv2.imwrite(str(tmp_path / name / f"{name}_{t}.png"), frame)
        found[name] = probe_video(tmp_path / name, fps=30).video.fingerprint
    assert found["own"] == found["renamed"] != found["other"]
