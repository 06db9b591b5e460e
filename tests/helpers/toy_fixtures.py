"""Fixtures with the finished toy project. It is run once, and copied for tests that change it."""

import signal

import pytest
from filelock import FileLock
from toy import CONFIG, Project, new_project, write_inputs

# If a shell starts the tests in the background, they ignore SIGINT, and so would Snakemake.
signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.fixture(scope="session")
def finished(tmp_path_factory, shared_folder) -> Project:
    """A project with its table, pictures and report. All workers share it.

    Copy it before you change it or run anything in it, as other workers may copy it at any time.
    """
    project = Project(shared_folder / "finished")
    with FileLock(shared_folder / "finished.lock"):
        if not project.folder.exists():
            new = new_project(tmp_path_factory.mktemp("finished") / "project", CONFIG)
            write_inputs(new.folder / "inputs")
            run = new.snakemake(
                "--report", "report.zip", "--report-after-run", target="all", render=True
            )
            assert run.ok, run.text
            new.folder.rename(project.folder)
    return project


@pytest.fixture
def project(finished, tmp_path) -> Project:
    """A copy of the finished project, which tests may change."""
    return finished.copy(tmp_path / "project")
