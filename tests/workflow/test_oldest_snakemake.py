"""The oldest version of Snakemake that the Snakefile allows works."""

import os
import re
import subprocess
import sys

import pytest
from toy import ONE_THREAD, ROOT


@pytest.mark.slow
def test_the_lowest_version_that_is_allowed_works(project, tmp_path):
    """Only Snakemake itself has the old version. Its dependencies are the installed ones."""
    version = re.search(r'min_version\("(.+)"\)', (ROOT / "Snakefile").read_text())[1]
    package = ["--no-deps", "--target", tmp_path / "old", f"snakemake=={version}"]
    subprocess.run([sys.executable, "-m", "uv", "pip", "install", *package], check=True)
    environment = os.environ | {"PYTHONPATH": str(tmp_path / "old")}

    def snakemake(*arguments, fails=False):
        command = [sys.executable, "-m", "snakemake", *arguments]
        done = subprocess.run(
            command, cwd=project.folder, env=environment, capture_output=True, text=True
        )
        assert (done.returncode != 0) == fails, done.stdout + done.stderr
        return done.stdout + done.stderr

    assert snakemake("--version").strip() == version
    toy = ["--cores", "2", "--configfile", "config/toy.yaml", *ONE_THREAD]
    assert "Nothing to be done" in snakemake(*toy, "--dry-run", "results/table.csv")
    changed = ["--config", "pose={repair: false}", "--", "results/table.csv"]
    plan = snakemake(*toy, "--dry-run", *changed)
    assert "refine_pose" in plan
    assert "Work: 2 sequences, 8 pairs of frames, 20 network flows, 12 training steps" in plan
    made = [f"results/toy/right/{stage}.h5" for stage in ("flow_0", "pose_1")]
    for path in made:
        (project.folder / path).unlink()
    snakemake(*toy, "--", *made)
    assert all((project.folder / path).is_file() for path in made)
    (project.folder / "inputs" / "right.avi").write_text("no video")
    text = snakemake(*toy, "--keep-going", "--", "results/table.csv", fails=True)
    assert (
        "right/logs/extract_frames.log: extract_frames right: inputs/right.avi: not a video that"
        in text
    )
    assert "add skip_failed=true" in text
    assert "make_tables" in snakemake(*toy, "--dry-run", "results/table.csv")
