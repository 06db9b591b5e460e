"""`snakemake --sdm conda` works if nothing but Snakemake and conda is installed."""

import os
import shutil
import subprocess
import sys
from importlib.metadata import version

import pandas as pd
import pytest
import yaml
from toy import (
    CONFIG,
    GUIDED,
    ONE_THREAD,
    ROOT,
    TABLE,
    Project,
    Run,
    copy_sources,
    new_project,
    write_inputs,
)

pytestmark = pytest.mark.skipif(
    "FLOWPOSE_CONDA" not in os.environ,
    reason="left out, as it installs conda and PyTorch: make test-conda",
)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """A folder with conda in `conda`, and with Snakemake alone in `bare`."""
    folder = tmp_path_factory.mktemp("conda")
    options = ["--yes", "--quiet", "--prefix", folder / "conda", "--channel", "conda-forge"]
    subprocess.run(["micromamba", "create", *options, "conda", "python=3.14"], check=True)
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder / "bare"], check=True)
    package = ["--python", folder / "bare/bin/python", f"snakemake=={version('snakemake')}"]
    subprocess.run([sys.executable, "-m", "uv", "pip", "install", *package], check=True)
    assert not list(folder.glob("bare/lib/*/site-packages/numpy"))
    yield folder
    # PyTorch takes several GB.
    shutil.rmtree(folder)


def run_bare(project: Project, *arguments) -> Run:
    """Run the bare Snakemake in a project that lies beside it."""
    folder = project.folder.parent
    command = [folder / "bare/bin/snakemake", *arguments, "--sdm", "conda", "--cores", "2"]
    command += ["--configfile", "config/toy.yaml", *ONE_THREAD]
    path = os.pathsep.join([str(folder / "conda/condabin"), os.environ["PATH"]])
    # A Snakemake on a cluster's node inherits this path from the one that has submitted the job.
    environment = os.environ | {"PATH": path, "PYTHONPATH": f"{project.folder}/workflow/scripts"}
    done = subprocess.run(
        command, cwd=project.folder, env=environment, capture_output=True, text=True
    )
    return Run(done.returncode == 0, done.stdout + done.stderr)


@pytest.mark.parametrize(
    ("name", "methods", "has_torch"),
    [
        ("dis", [GUIDED | {"flow": "dis"}], [False]),
        pytest.param("raft", CONFIG["methods"], [False, True], marks=pytest.mark.release),
    ],
    ids=["dis", "raft"],
)
def test_a_bare_snakemake_makes_the_same_table_and_explains_failures(
    folder, name, methods, has_torch
):
    """Only a method with a network gets the environment with PyTorch, which takes minutes."""
    keys = {"methods": methods, "exports": ["table.csv", "page.html"]}
    project = new_project(folder / name, CONFIG | keys)
    write_inputs(project.folder / "inputs")
    project.keep_only("right")
    plain = project.copy(folder / f"plain-{name}")
    assert plain.snakemake().ok
    run = run_bare(project)
    assert run.ok and "Results: results/toy" in run.text, run.text
    tables = (each.read_table() for each in (project, plain))
    pd.testing.assert_frame_equal(*tables, rtol=1e-3)
    packages = project.folder.glob(".snakemake/conda/*/lib/python3.14/site-packages")
    assert sorted((path / "torch").exists() for path in packages) == has_torch
    assert "Nothing to be done" in run_bare(project).text

    (project.folder / "inputs" / "right.avi").write_text("no video")
    run = run_bare(project, TABLE)
    assert not run.ok and "ModuleNotFoundError" not in run.text, run.text
    assert "right/logs/extract_frames.log: extract_frames right: inputs/right.avi: " in run.text


@pytest.mark.release
def test_mediapipes_package_runs_in_its_own_environment(folder, downloads):
    """The demo's estimates were recorded with the same version, but not by flowpose."""
    demo = yaml.safe_load((ROOT / "config/config.yaml").read_text())
    sequence = demo["sequences"]["cam01"]
    sequence["video"] = str(downloads(sequence["video"]))
    example = ROOT / "docs/examples/estimators/with_mediapipe"
    model = {"model": f"{example}.py:build", "skeleton": "mediapipe33", "conda": f"{example}.yaml"}
    method = {"algorithm": "guided", "flow": "dis", "crop_flow": "none"}
    project = Project(folder / "mediapipe")
    copy_sources(project.folder)
    project.write_config(
        {
            "dataset": "package",
            "sequences": {"cam01": sequence},
            "frames": demo["frames"],
            "estimators": {"package": model},
            "methods": [method | {"estimator": ["mediapipe", "package"]}],
        }
    )
    run = run_bare(project, TABLE)
    assert run.ok and run.jobs()["run_pose_model"] == 1, run.text
    errors = project.read_table().pivot(index="algorithm", columns="estimator", values="mpjpe_mm")
    assert errors["package"].tolist() == pytest.approx(errors["mediapipe"].tolist(), abs=8)
    assert errors["package"]["guided"] < 0.9 * errors["package"]["initial"]
