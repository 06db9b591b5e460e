"""The oldest version of Snakemake that the Snakefile allows works."""

import os
import re
import subprocess
import sys

import pytest
from toy import ONE_THREAD, ROOT, Run


@pytest.mark.release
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
    pose = "results/toy/right/guided/toy.small.guided/pose_1.h5"
    text = snakemake(*toy, "--config", "refinements={guided: {repair: false}}", "--", pose)
    assert Run(True, text).jobs() == {"write_settings": 1, "refine_pose": 1}
    flow = "results/toy/right/flows/dis/flow_0.h5"
    snakemake(*toy, "--", flow)
    assert (project.folder / flow).is_file()
    project.set("methods", project.config["methods"][:1])
    (project.folder / "inputs" / "right.avi").write_text("no video")
    text = snakemake(*toy, "--keep-going", "--", "results/table.csv", fails=True)
    assert "right/logs/extract_frames.log: extract_frames right: inputs/right.avi: " in text
    assert "'exclude=[right]'" in text
    assert "make_tables" in snakemake(*toy, "--dry-run", "results/table.csv")
