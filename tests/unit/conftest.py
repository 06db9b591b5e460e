"""Fixtures for unit tests: a web server for downloads, and files with metrics.

With FLOWPOSE_DEVICE=cuda, only tests that can use a GPU are run, and they use it.
"""

import os
import zipfile

import pytest
import requests
import torch
from studies import make_scores
from web import redirect_https, serving

from flowpose._utils.devices import configure_torch
from flowpose.evaluation.metrics.sequence import write_scores
from flowpose.evaluation.tables.study import StudyDescription

DEVICE = os.environ.get("FLOWPOSE_DEVICE")


def pytest_collection_modifyitems(config, items):
    if DEVICE is not None:
        others = [item for item in items if "device" not in getattr(item, "fixturenames", ())]
        config.hook.pytest_deselected(items=others)
        items[:] = [item for item in items if item not in others]


@pytest.fixture
def two_threads():
    before = torch.get_num_threads()
    torch.set_num_threads(2)
    yield
    torch.set_num_threads(before)


# Its settings of PyTorch must not reach the test files that follow.
@pytest.fixture(scope="module")
def device():
    """The device for computations, which are in full float32 and repeatable."""
    with configure_torch(threads=1):
        yield torch.device(DEVICE or "cpu")


@pytest.fixture
def server(monkeypatch):
    # Do not wait between attempts.
    monkeypatch.setattr("time.sleep", lambda _: None)
    monkeypatch.setenv("NO_PROXY", "*")
    with serving() as server:
        yield server


@pytest.fixture
def web(server, monkeypatch):
    """The local server, which also receives all https requests. Paths then start with the host."""
    monkeypatch.setattr(requests.adapters.HTTPAdapter, "send", redirect_https(server.url("")))
    return server


@pytest.fixture
def no_network(monkeypatch):
    """All connections fail immediately."""

    def refuse(*_, **__):
        raise OSError(101, "Network is unreachable")

    monkeypatch.setattr("time.sleep", lambda _: None)
    monkeypatch.setattr("urllib3.connection.connection.create_connection", refuse)


@pytest.fixture
def tiny_wheel(tmp_path):
    """A Python package that requires another one, which does not exist."""
    wheel = tmp_path / "wheels" / "tiny-1.5-py3-none-any.whl"
    wheel.parent.mkdir()
    with zipfile.ZipFile(wheel, "w") as archive:
        archive.writestr("tiny.py", "answer = 42\n")
        for name, text in {
            "METADATA": "Metadata-Version: 2.1\nName: tiny\nVersion: 1.5\nRequires-Dist: nowhere\n",
            "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
            "RECORD": "",
        }.items():
            archive.writestr(f"tiny-1.5.dist-info/{name}", text)
    return wheel


@pytest.fixture
def files_under():
    def files(folder):
        return sorted(str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file())

    return files


@pytest.fixture
def write_study(tmp_path, provenance):
    """A function that writes the scores of a study. It returns the study and its files.

    `results` has pairs of a row and its metrics, each with a value for the sequences a, b, c, ...
    `n_frames` has their lengths. `fields` are those of `Scores`, and `contents` those of
    `StudyDescription`.
    """

    def run(results, *, n_frames=(10,) * 9, fields=None, **contents):
        files, sequences = [], set()
        for row, metrics in results:
            for n, values in enumerate(zip(*metrics.values(), strict=True)):
                names = {"method": row.id, "sequence": "abcdefghi"[n]}
                values = dict(zip(metrics, values, strict=True))
                scores = make_scores(values, n_frames[n], **names, **fields or {})
                sequences.add(scores.sequence)
                files.append(tmp_path / f"{len(files)}.h5")
                write_scores(files[-1], scores, provenance)
        methods = {row.name: row for row, _ in results}
        return StudyDescription("my set", methods, sorted(sequences), **contents), files

    return run
