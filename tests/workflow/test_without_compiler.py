"""The installations with make and with pip, on a machine without a C compiler."""

import os
import re
import shutil
import subprocess
import sys

import numpy as np
import pytest
from toy import ROOT

CLIP = "resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam01.mp4"

pytestmark = pytest.mark.skipif(
    "FLOWPOSE_NO_COMPILER" not in os.environ,
    reason="left out, as it installs a Python: make test-without-compiler",
)


def run(folder, *command):
    environment = os.environ | {"CC": "false", "XDG_CACHE_HOME": str(folder.parent / "cache")}
    return subprocess.check_output(command, cwd=folder, env=environment, text=True)


@pytest.fixture(scope="module")
def clone(tmp_path_factory):
    """A copy of the repository after `make video`."""
    folder = tmp_path_factory.mktemp("python") / "flowpose"
    for name in run(ROOT, "git", "ls-files").splitlines():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, folder / name, follow_symlinks=False)
    options = ["--yes", "--quiet", "--prefix", folder.parent / "python", "--channel", "conda-forge"]
    version = (ROOT / ".python-version").read_text().strip()
    run(folder, "micromamba", "create", *options, f"python={version}")
    run(folder, sys.executable, "-m", "snakemake", "--cores", "1", CLIP)
    shutil.copy(folder / CLIP, folder / "my.mp4")
    run(
        folder,
        "make",
        "video",
        "VIDEO=my.mp4",
        "OPTIONS=--height=1.7",
        "PYTHON=../python/bin/python",
    )
    assert not list(folder.glob(".venv/lib/*/site-packages/torch"))
    yield folder
    shutil.rmtree(folder.parent)


def test_the_library_alone_finds_the_same_as_the_command(clone):
    """The Python code of the README and of the example, after `pip install .`."""
    run(clone, "../python/bin/python", "-m", "pip", "install", ".")
    readme, example = (
        re.findall(r"```python\n(.*?)```", (clone / name).read_text(), re.DOTALL)
        for name in ("README.md", "docs/tutorials/example.md")
    )
    save = "import numpy; numpy.save('joints.npy', people[1].joints_camera)"
    run(clone, "../python/bin/python", "-c", readme[-1] + save)
    with np.load(clone / "results/my/people/1/pose.npz") as pose:
        joints = pose["joints_3d_after"]
    assert joints.shape == (50, 18, 3) and np.isfinite(joints).all()
    np.testing.assert_allclose(np.load(clone / "joints.npy"), joints, atol=1e-4)

    shutil.rmtree(clone / "docs/images/example")
    shutil.rmtree(clone / "resources/downloads/pose2sim")
    run(clone, "../python/bin/python", "-c", "".join(example))
    drawn, shown = (sorted(os.listdir(root / "docs/images/example")) for root in (clone, ROOT))  # noqa: PTH208
    assert drawn == shown
