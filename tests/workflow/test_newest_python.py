"""An own video with the newest Python, and with the small installation, which has no PyTorch."""

import os
import shutil
import subprocess

import numpy as np
import pytest
import yaml
from toy import ROOT, copy_sources

CLIP = "resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam01.mp4"


@pytest.mark.skipif(
    "FLOWPOSE_NEWEST_PYTHON" not in os.environ,
    reason="left out, as it installs a Python: make test-newest-python",
)
def test_the_pose_of_an_own_video(tmp_path):
    folder = tmp_path / "flowpose"
    copy_sources(folder)
    shutil.copy(ROOT / "Makefile", folder)
    video, demo = (
        yaml.safe_load((folder / "config" / f"{name}.yaml").read_text())
        for name in ("video", "config")
    )
    (folder / "mine.yaml").write_text(
        yaml.safe_dump(video | {"video": CLIP, "downloads": demo["downloads"]})
    )
    python = ["--yes", "--quiet", "--prefix", tmp_path / "python", "--channel", "conda-forge"]
    for command in (
        ["micromamba", "create", *python, "python=3.14"],
        ["make", "pose", f"PYTHON={tmp_path}/python/bin/python"],
        [".venv/bin/snakemake", "--cores", "2", "--configfile", "mine.yaml"],
    ):
        subprocess.run(command, cwd=folder, check=True)
    assert not list(folder.glob(".venv/lib/python3.14/site-packages/torch"))
    with np.load(folder / "results/video/cam01/pose.npz") as pose:
        assert pose["joints_3d_after"].shape == (50, 18, 3)
        assert np.isfinite(pose["joints_3d_after"]).all()
