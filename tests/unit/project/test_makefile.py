"""`make help` fits on one screen, and the targets that it lists exist."""

import re
import shutil
import subprocess
from pathlib import Path

ROOT = Path(__file__).parents[3]


def make(*arguments):
    command = ["make", "--no-print-directory", *arguments]
    return subprocess.check_output(command, cwd=ROOT, text=True)


def list_commands(*targets):
    """What make would run in a new clone."""
    return make("--dry-run", "--always-make", "VIDEO=my.mp4", *targets)


def test_the_help_fits_on_one_screen():
    lines = make("help").splitlines()
    assert len(lines) <= 24
    assert max(map(len, lines)) <= 80


def test_each_target_of_the_help_does_something():
    targets = re.findall(r"^make (\S+)", make("help"), re.MULTILINE)
    assert {"table", "pose", "help"} <= set(targets)
    for target in targets:
        assert "Nothing to be done" not in list_commands(target), target


def test_make_without_a_target_makes_the_table():
    assert list_commands() == list_commands("table")


def test_a_video_needs_only_the_small_environment():
    assert set(re.findall(r"envs/\S+", list_commands("video"))) == {"envs/requirements-pose.txt"}


def test_an_installation_prints_one_line_unless_it_fails(tmp_path):
    for name in ("Makefile", "maintainers.mk"):
        shutil.copy(ROOT / name, tmp_path)
    shutil.copytree(ROOT / "envs", tmp_path / "envs")
    (tmp_path / ".venv/bin").mkdir(parents=True)
    (tmp_path / ".venv/lib/python3.12/site-packages").mkdir(parents=True)
    (tmp_path / ".venv/bin/python").touch()

    def install(target, installer):
        command = ["make", "--no-print-directory", target, "PIP=echo", f"INSTALL={installer}"]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    (line,) = install(".venv/workflow", "echo").stdout.splitlines()
    assert line.startswith("Installing") and ".venv/install.log" in line
    failed = install(".venv/dev", "sh -c 'echo no space; exit 1'")
    assert failed.returncode and "no space\nThe installation failed" in failed.stdout
    assert not (tmp_path / ".venv/dev").exists()
