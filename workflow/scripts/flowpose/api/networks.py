"""Finding and loading the networks of the settings, as the rules of the workflow do for a job."""

import atexit
import os
import shutil
import tempfile
from contextlib import AbstractContextManager
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any, get_args

import pooch

from flowpose._utils.loading import open_once
from flowpose._utils.resources import count_cores
from flowpose.arrays import File, Frames
from flowpose.errors import check
from flowpose.flow.estimator import Estimator
from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.opening import Device, Module, open_estimator
from flowpose.io.storage.manifest import extract_member, write_manifest
from flowpose.io.storage.user_files import list_user_files
from flowpose.settings import DEFAULT_DOWNLOADS, DOWNLOADS, FlowSettings
from flowpose.settings.downloads import DEMO_VIDEO

# The rules use at most this many threads, too.
_MAX_THREADS = 4


def load_network(
    flow: FlowSettings, network: Module | None, device: Device, frames: Frames
) -> AbstractContextManager[Any]:
    """Load a `Network` in PyTorch for these frames, or a copy of the given one."""
    from flowpose.flow.networks.network import open_network

    check_device(device)
    weights = _choose_weights(flow, network)
    return open_network(flow, weights, device, count_threads(), _get_cache(flow, frames))


def load_estimator(
    flow: FlowSettings,
    network: Module | None,
    device: Device,
    frames: Frames | None = None,
    *,
    is_lazy: bool = False,
) -> AbstractContextManager[Estimator]:
    """Load an estimator, with the weights of the settings or of this network.

    Args:
        frames: Those whose encodings RAFT should keep for a finetuning.
        is_lazy: See `open_estimator`. Such a flow is of a whole video, and gets all cores.
    """
    check_device(device)
    weights = _choose_weights(flow, network)
    threads = count_cores() if is_lazy else count_threads()
    opening = open_estimator(flow, weights, device, threads, _get_cache(flow, frames), is_lazy)
    # The page's flow has smaller crops, but the same network.
    return open_once(flow.model_dump_json(exclude={"crop_area_px"}), opening)


def locate_file(path: str) -> File:
    """Find a file of the settings. A default that the workflow has not downloaded is cached."""
    for name, download in DEFAULT_DOWNLOADS.items():
        if Path(path).is_relative_to(f"{DOWNLOADS}/{name}") and not Path(path).exists():
            member = str(Path(path).relative_to(f"{DOWNLOADS}/{name}"))
            # Another version of the download gets another folder.
            folder = Path(pooch.os_cache("flowpose"), f"{name}-{download['sha256'][:12]}")
            if not (folder / member).exists():
                # Each worker would wait for this import.
                from flowpose.io.storage.download import fetch

                manifest = folder / "fetched" / "VERIFIED.sha256"
                write_manifest(manifest, fetch(manifest.parent, **download))
                extract_member(manifest, member, folder)
            return folder / member
    return path


def fetch_demo_video() -> str:
    """Return the path of the demo's first video. The first call downloads 50 MB.

    Raises:
        FlowposeError: The download has failed.
    """
    return str(locate_file(DEMO_VIDEO))


def count_threads() -> int:
    """Choose the threads of a decoder or a network. Only OMP_NUM_THREADS can ask for many."""
    return count_cores() if os.environ.get("OMP_NUM_THREADS") else min(count_cores(), _MAX_THREADS)


def check_device(device: str, *, is_used: bool = True) -> None:
    """Raise an InputError unless this is "auto" or "cpu", or a "cuda" that is used."""
    check(is_used or device != "cuda", "device", "no effect, as these settings run only on a CPU")
    problem = f"expected auto, cpu or cuda, found {device!r}"
    check(device in get_args(Device), "device", problem, "CUDA_VISIBLE_DEVICES selects a GPU")


def list_network_files(flow: FlowSettings) -> list[str]:
    """List the user's own files of a flow network, or raise an InputError if it cannot run."""
    if not flow.is_network:
        return []
    remedy = 'run make .venv/workflow, or pip install ".[torch]"'
    check(find_spec("torch"), "flow", f"{flow.model} needs PyTorch", remedy)
    is_own = flow.weights_file and flow.weights != FlowSettings().weights
    return list_user_files("flow", flow.model, [*flow.files, flow.weights if is_own else None])


def _choose_weights(flow: FlowSettings, network: Module | None) -> File | Module | None:
    """The network that was given, or else the file of the settings, if their model needs one."""
    return locate_file(flow.weights_file) if network is None and flow.weights_file else network


def _get_cache(flow: FlowSettings, frames: Frames | None) -> Cache:
    """The cache of this process. It needs no digest, as no other code will see it."""
    # Only RAFT writes to it.
    folder = _make_temporary_folder() if flow.kind.is_optimised else Path(os.devnull)
    return Cache(folder, code="", frames=frames)


@cache
def _make_temporary_folder() -> Path:
    """Make a folder that is deleted when Python exits."""
    folder = tempfile.mkdtemp(prefix="flowpose-")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return Path(folder)
