"""Fixtures with the finished toy project. It is run once, and copied for tests that change it."""

import signal
from pathlib import Path

import pytest
from filelock import FileLock
from toy import CONFIG, Project, new_project, write_inputs

# If a shell starts the tests in the background, they ignore SIGINT, and so would Snakemake.
signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.fixture(scope="session")
def finished(tmp_path_factory, shared_folder) -> Project:
    """A project with its table and pictures. All workers share it.

    Copy it before you change it or run anything in it, as other workers may copy it at any time.
    """
    project = Project(shared_folder / "finished")
    with FileLock(shared_folder / "finished.lock"):
        if not project.folder.exists():
            finish(tmp_path_factory.mktemp("finished") / "project").rename(project.folder)
    return project


def finish(folder: Path) -> Path:
    """Create the toy project in a new folder, and run it."""
    project = new_project(folder, CONFIG)
    write_inputs(folder / "inputs")
    run = project.snakemake(target="all")
    assert run.ok, run.text
    return folder


@pytest.fixture
def project(finished, tmp_path) -> Project:
    """A copy of the finished project, which tests may change."""
    return finished.copy(tmp_path / "project")
