"""With a default storage provider, jobs get copies of their inputs, and share no other files."""

import os
import shutil
from dataclasses import replace

import numpy as np
import pytest
from toy import CONFIG, TABLE, new_project, use_spots, write_inputs
from video_files import write_video

pytestmark = pytest.mark.slow

# The plugin copies with rsync, which not every machine has. Its last arguments are the two paths.
RSYNC = """#!/bin/sh
for path; do source=$target; target=$path; done
if [ -d "$source" ]; then source="$source/."; fi
exec cp -Rp "$source" "$target"
"""


@pytest.fixture
def storage(tmp_path, monkeypatch):
    """The folder that plays the remote storage."""
    if shutil.which("rsync") is None:
        (tmp_path / "bin").mkdir()
        (tmp_path / "bin" / "rsync").write_text(RSYNC)
        (tmp_path / "bin" / "rsync").chmod(0o755)
        monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=os.pathsep)
    (tmp_path / "storage").mkdir()
    return tmp_path / "storage"


def options(storage) -> list[str]:
    return ["--default-storage-provider", "fs", "--default-storage-prefix", str(storage)]


def test_the_toy_project_gives_the_same_table(finished, storage, tmp_path):
    project = new_project(tmp_path / "project", CONFIG | {"cycles": 1})
    project.keep_only("right")
    write_inputs(storage / "inputs")
    targets = [TABLE, "results/toy/right/page.html"]
    run = project.snakemake(*options(storage), target=targets)
    assert run.ok, run.text
    assert not (project.folder / "results").exists()
    assert (storage / "results/toy/right/page.html").is_file()
    own, expected = ((top / TABLE).read_text().splitlines() for top in (storage, finished.folder))
    assert own[1:3] == expected[4:6]
    assert project.planned(*options(storage), target=targets) == {}


def test_an_own_video_on_the_local_disk_has_its_results_in_the_storage(storage, tmp_path):
    project = replace(new_project(tmp_path / "project", CONFIG), configfile=None)
    use_spots(project)
    pictures = np.zeros((12, 240, 320, 3), np.uint8)
    pictures[:, 102:118, 150:166] = 255
    write_video(project.folder / "a.mkv", pictures, "ffv1", fps=30)
    run = project.snakemake(*options(storage), "--config", "video=a.mkv", target="all")
    assert run.ok, run.text
    assert not (project.folder / "results").exists()
    with np.load(storage / "results/video/a/pose.npz") as pose:
        assert np.isfinite(pose["joints_3d_after"][:, :14]).all()
