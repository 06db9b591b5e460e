"""The targets of `make help` exist, and install only what they need."""

import os
import re
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
VERSION = (ROOT / ".python-version").read_text().strip()


def make(*arguments):
    command = ["make", "--no-print-directory", *arguments]
    return subprocess.check_output(command, cwd=ROOT, text=True, env={"PATH": os.environ["PATH"]})


def list_commands(*targets):
    """What make would run in a new clone."""
    return make("--dry-run", "--always-make", "VIDEO=my.mp4", *targets)


def test_each_target_of_the_help_does_something():
    targets = re.findall(r"^make (\S+)", make("help"), re.MULTILINE)
    assert {"table", "pose", "help"} <= set(targets)
    for target in targets:
        assert "Nothing to be done" not in list_commands(target), target


def test_make_without_a_target_makes_the_table():
    assert list_commands() == list_commands("table")


def test_a_video_needs_only_the_small_environment():
    assert set(re.findall(r"envs/\S+", list_commands("video"))) == {"envs/requirements-pose.txt"}


def test_a_video_ignores_no_variable():
    assert "OMP_NUM_THREADS=1 " in list_commands("video", "CORES=1")
    for variable in "DEVICE=cuda", "KEYS=height=1.7":
        with pytest.raises(subprocess.CalledProcessError):
            list_commands("video", variable)


@pytest.fixture
def empty_environment(tmp_path):
    for name in ("Makefile", "maintainers.mk", ".python-version"):
        shutil.copy(ROOT / name, tmp_path)
    shutil.copytree(ROOT / "envs", tmp_path / "envs")
    (tmp_path / ".venv/bin").mkdir(parents=True)
    for name in ("python", f"python{VERSION}"):
        (tmp_path / ".venv/bin" / name).touch()


def test_an_environment_of_another_python_is_refused_and_kept(tmp_path, empty_environment):
    (tmp_path / f".venv/bin/python{VERSION}").rename(tmp_path / ".venv/bin/python3.12")
    done = subprocess.run(["make", "pose"], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode and f".venv has another Python than {VERSION}" in done.stdout
    assert (tmp_path / ".venv/bin/python3.12").exists()


@pytest.mark.parametrize("python", ["no-such-python", "echo Python 3.12.1"])
def test_another_python_is_refused_before_any_installation(tmp_path, empty_environment, python):
    shutil.rmtree(tmp_path / ".venv")
    command = ["make", "pose", f"PYTHON={python}"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode and f"Python {VERSION} is needed" in done.stdout
    assert not (tmp_path / ".venv").exists()


@pytest.mark.parametrize(
    ("target", "variable", "program"),
    [("table", "CONFIG", "python"), ("video", "VIDEO", "flowpose")],
)
def test_a_path_arrives_as_it_was_typed(tmp_path, empty_environment, target, variable, program):
    (stand_in := tmp_path / ".venv/bin" / program).write_text('#!/bin/sh\nprintf "%s\\n" "$@"\n')
    stand_in.chmod(0o755)
    name = "my  (1) [a], 'b' \"c\" $d $(error e) `f`; #g%.x"
    command = ["make", "--old-file=.venv/pose", "--old-file=.venv/workflow", target]
    options = {"cwd": tmp_path, "text": True, "env": {"PATH": os.environ["PATH"], "HOME": "/me"}}
    for typed, path in (name, name), (f"~/{name}", f"/me/{name}"):
        assert path in subprocess.check_output([*command, f"{variable}={typed}"], **options).split(
            "\n"
        )


def test_an_installation_prints_one_line_unless_it_fails(tmp_path, empty_environment):
    def install(target, installer):
        command = ["make", "--no-print-directory", target, "PIP=echo", f"INSTALL={installer}"]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    (tmp_path / f".venv/lib/python{VERSION}/site-packages/immutables-0").mkdir(parents=True)
    (tmp_path / f".venv/lib/python{VERSION}/site-packages/immutables-0/WHEEL").touch()
    (line,) = install(".venv/workflow", "echo").stdout.splitlines()
    assert line.startswith("Installing") and ".venv/install.log" in line
    failed = install(".venv/dev", "sh -c 'echo no space; exit 1'")
    assert failed.returncode and "no space\nThe installation failed" in failed.stdout
    assert not (tmp_path / ".venv/dev").exists()


def write_index(folder):
    """A stand-in for PyTorch's index, with empty packages in the locked versions."""
    lock = (ROOT / "envs/requirements.txt").read_text()
    for name, version in re.findall(r"^(torch|torchvision)==(\S+)", lock, re.MULTILINE):
        (folder / name).mkdir(parents=True)
        stem = f"{name}-{version}+cpu"
        (folder / name / "index.html").write_text(f'<a href="{stem}-py3-none-any.whl">wheel</a>')
        files = {
            "METADATA": f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}+cpu\n",
            "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
            "RECORD": "",
        }
        with zipfile.ZipFile(folder / name / f"{stem}-py3-none-any.whl", "w") as wheel:
            for file, text in files.items():
                wheel.writestr(f"{stem}.dist-info/{file}", text)


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has a build with CUDA")
@pytest.mark.parametrize("is_reachable", [True, False])
def test_device_cpu_installs_the_build_for_cpus_if_it_can(
    tmp_path, empty_environment, is_reachable
):
    write_index(tmp_path / "index")
    index = (tmp_path / "index").as_uri() if is_reachable else "http://127.0.0.1:9"
    command = ["make", "--no-print-directory", "--old-file=.venv/pose", "INSTALL=echo"]
    command += [
        f"PIP={sys.executable} -m pip install --isolated --target got",
        f"CPU_INDEX={index}",
    ]
    options = {"cwd": tmp_path, "text": True, "env": os.environ | {"PIP_CONFIG_FILE": os.devnull}}
    text = subprocess.check_output([*command, ".venv/workflow", "DEVICE=cpu"], **options)
    assert ("the usual one is installed" in text) != is_reachable
    assert len(list(tmp_path.glob("got/torch*+cpu.dist-info"))) == 2 * is_reachable
    # A later `make test` must not bring CUDA back.
    subprocess.check_output([*command, ".venv/dev"], **options)
    for name in ("workflow", "dev"):
        wanted = (tmp_path / f".venv/{name}.txt").read_text()
        assert "\nsympy==" in wanted
        assert bool(re.search("torch==|nvidia|triton|cuda", wanted)) != is_reachable
