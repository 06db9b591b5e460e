"""Settings and fixtures for all tests."""

import os

# Jobs have the same setting. With more threads than cores, threads would wait for each other.
os.environ["OPENBLAS_NUM_THREADS"] = "1"
# Waiting threads should not keep a core busy.
os.environ["OMP_WAIT_POLICY"] = "PASSIVE"
# Otherwise, each of a thousand jobs would compile the library again.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)

import numpy as np
import pytest
import torch
from hypothesis import settings
from jaxtyping import install_import_hook

# Check the types of arguments, results and fields while tests run, including the shapes of arrays.
# This must come before the first import of flowpose: it has no effect on imported modules.
install_import_hook("flowpose", "shapes.checked")

from flowpose.io.provenance import Provenance  # noqa: E402

torch.set_num_threads(1)
# Hypothesis tries the same examples in every run. There is no deadline, as the machine may be busy.
settings.register_profile("flowpose", derandomize=True, deadline=None, max_examples=50)
settings.load_profile("flowpose")


# The slowest test files, the slowest first. If they ran last, the other workers would be idle.
_LONGEST = [
    *("human36m_paper", "paper", "demo", "human36m"),
    *("keep", "faults", "reruns", "repair_rates"),
]

# METRO_14 joints of a man who stands with his arms out, relative to the middle of his hips, mm.
_BODY_MM = [
    (-110, 850, 30),
    (-120, 430, 10),
    (-130, 0, 0),
    (130, 0, 0),
    (120, 430, -20),
    (140, 840, 40),
    (-600, -420, -60),
    (-420, -440, 20),
    (-180, -480, 30),
    (180, -480, 30),
    (430, -450, -10),
    (640, -400, 50),
    (0, -500, 40),
    (10, -740, -20),
]


def pytest_collection_modifyitems(items):
    """Run the slowest test files first, then other tests of the workflow, and unit tests last."""

    def place(item):
        name = item.path.stem.removeprefix("test_")
        rank = _LONGEST.index(name) if name in _LONGEST else len(_LONGEST)
        return rank, item.path.parent.name != "workflow"

    items.sort(key=place)


@pytest.fixture
def rng():
    return np.random.default_rng(0)


@pytest.fixture
def body():
    """A plausible pose, (14, 3): METRO_14 joints, m, with x to the right and y down."""
    return np.array(_BODY_MM) / 1000


@pytest.fixture
def walk(body, rng):
    """Six poses, (6, 14, 3), m: `body` moves to the right, and each joint has random errors."""
    steps = np.arange(6)[:, None, None] * np.array([0.05, 0.01, 0.02])
    return body + steps + rng.normal(0, 0.02, (6, 14, 3))


@pytest.fixture
def provenance():
    return Provenance(
        stage="stage",
        parameters={"radius": 15},
        threads=4,
        code="c0de",
        inputs={"in.h5": "d1gest"},
    )
