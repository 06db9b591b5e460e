"""Fixtures for unit tests: a web server for downloads, and files with metrics.

With FLOWPOSE_DEVICE=cuda, only tests that can use a GPU are run, and they use it.
"""

import os
import zipfile

import numpy as np
import pytest
import requests
import torch
from web import redirect_https, serving

from flowpose._utils.devices import configure_torch
from flowpose.geometry.skeletons import METRO_14
from flowpose.metrics.flow import FLOW_METRICS, OF_TRUE_FLOW
from flowpose.metrics.metric import MetricValues, add_metric
from flowpose.metrics.pose import POSE_METRICS, REPAIR_FLAGS, SMOOTHED
from flowpose.metrics.sequence import MetricFiles
from flowpose.storage import hdf5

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


@pytest.fixture(scope="session")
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
def metric_files(tmp_path, provenance):
    """A function that writes the files with the metrics of a sequence.

    `poses` and `flows` have an item for each pose and flow: a value for all metrics, or a mapping
    from some metrics to their values. A value is a number, or an array with one for each frame. NaN
    means that there is no value. `n_scored` frames have metrics.
    `repaired` is the number of repaired frames of each pose. `smoothed` and `true_flow` are
    the values of the baselines.
    """

    def run(
        name,
        *,
        poses,
        flows,
        n_frames=10,
        n_scored=10,
        repaired=None,
        smoothed=None,
        true_flow=None,
    ):
        scored = np.arange(n_frames) < n_scored

        def add(group, metrics, mean):
            valid = scored[:, None].repeat(14, 1)
            for metric in metrics:
                value = mean.get(metric.name, np.nan) if isinstance(mean, dict) else mean
                # A single value, or one for each frame.
                values = np.where(valid, np.reshape(value, (-1, 1)), np.nan)
                metric_values = MetricValues(values)
                add_metric(group, metric, metric_values, METRO_14.joints, axes=("frame", "joint"))

        files = MetricFiles(
            tmp_path / name / "pose_scores.h5",
            [tmp_path / name / f"flow_scores_{k}.h5" for k in range(len(flows))],
        )
        (tmp_path / name).mkdir()
        with hdf5.create(files.poses, provenance) as h5:
            hdf5.add(h5, "scored", scored, axes="frame")
            h5.attrs["rate_hz"] = 10
            for k, mean in enumerate([*poses, smoothed] if smoothed else poses):
                group = h5.create_group(f"pose_{k}" if k < len(poses) else SMOOTHED)
                add(group, POSE_METRICS, mean)
                for flag in REPAIR_FLAGS:
                    n = [*repaired, 0][k] if repaired and flag == "repaired" else 0
                    hdf5.add(group, flag, np.arange(n_frames) < n, axes="frame")
        for path, mean in zip(files.flows, flows, strict=True):
            with hdf5.create(path, provenance) as h5:
                h5.attrs["width_px"] = 320
                add(h5, FLOW_METRICS, mean)
                if true_flow:
                    add(h5.create_group(OF_TRUE_FLOW), FLOW_METRICS, true_flow)
        return files

    return run
