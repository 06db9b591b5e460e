"""Finding and loading the networks of the settings, as the rules of the workflow do for a job."""

import hashlib
import os
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any

import pooch

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.flow.estimator import Estimator
from flowpose.flow.opening import Module, open_estimator, open_network, uses_gpu
from flowpose.pipeline import make_plan
from flowpose.settings import (
    DEFAULT_DOWNLOADS,
    DOWNLOADS,
    FlowSettings,
    Settings,
)
from flowpose.storage.download import fetch
from flowpose.storage.manifest import extract_member, write_manifest
from flowpose.types.int8_raft import Int8Raft

# The rules use at most this many threads, too.
_MAX_THREADS = 4
# RAFT in int8, by the digest of its weights. Compiling takes some seconds.
_last_compiled: dict[bytes, Int8Raft] = {}


def load_network(
    settings: Settings, result: str, network: Module | None, encodings: File | None = None
) -> AbstractContextManager[Any]:
    """Load the network in PyTorch, or a copy of this one, for the step that makes a result."""
    flow = FlowSettings(**make_plan(settings).steps[result].settings["flow"])
    weights = _choose_weights(flow, network)
    return open_network(flow, weights, settings.device, count_threads(), encodings)


def load_estimator(
    settings: Settings, flow: FlowSettings, network: Module | None, encodings: File | None = None
) -> AbstractContextManager[Estimator]:
    """Load the estimator `flow.model`, with the weights of the settings or of this network."""
    device, weights, int8 = settings.device, _choose_weights(flow, network), None
    if not flow.is_network:
        name = "model" if flow.model == settings.flow.model else "crop_model"
        remedy = f'first call clip.with_settings(flow={{"{name}": "raft_large"}})'
        check(
            network is None, f"flow.{name}", f"it is {flow.model}, but a network was given", remedy
        )
        check(not flow.folder, "flow.crop_model", "must be set, as flow.model is a folder")
    elif flow.allows_int8 and not (make_plan(settings).as_paper or uses_gpu(device)):
        int8 = _compile_raft(weights, flow.model)
    return open_estimator(flow, weights, int8, device, count_threads(), encodings)


def locate_file(path: str) -> File:
    """Find a file of the settings. A default that the workflow has not downloaded is cached."""
    for name, download in DEFAULT_DOWNLOADS.items():
        if Path(path).is_relative_to(f"{DOWNLOADS}/{name}") and not Path(path).exists():
            member = str(Path(path).relative_to(f"{DOWNLOADS}/{name}"))
            # Another version of the download gets another folder.
            folder = Path(pooch.os_cache("flowpose"), f"{name}-{download['sha256'][:12]}")
            if not (folder / member).exists():
                manifest = folder / "fetched" / "VERIFIED.sha256"
                write_manifest(manifest, fetch(manifest.parent, **download))
                extract_member(manifest, member, folder)
            return folder / member
    return path


def count_threads() -> int:
    """Choose the number of threads. OMP_NUM_THREADS limits it, as it does for a job."""
    limit = os.environ.get("OMP_NUM_THREADS", "")
    return (
        int(limit) if limit.isdecimal() and int(limit) else min(os.cpu_count() or 1, _MAX_THREADS)
    )


def _choose_weights(flow: FlowSettings, network: Module | None) -> File | Module | None:
    """The network that was given, or else the file of the settings, if their model needs one."""
    has_file = flow.is_network and flow.weights_file
    return locate_file(str(flow.weights)) if network is None and has_file else network


def _compile_raft(weights: File | Module, model: str) -> Int8Raft:
    """Compile RAFT to int8, unless these weights were the last to be compiled."""
    from flowpose.flow.raft.compilation import compile_raft
    from flowpose.flow.raft.weights import load_raft

    network = load_raft(weights, model) if isinstance(weights, str | Path) else weights
    values = (tensor.cpu().numpy().tobytes() for tensor in network.state_dict().values())
    digest = hashlib.sha256(b"".join(values)).digest()
    if (int8 := _last_compiled.get(digest)) is None:
        _last_compiled.clear()
        int8 = _last_compiled[digest] = compile_raft(network, model)
    return int8
