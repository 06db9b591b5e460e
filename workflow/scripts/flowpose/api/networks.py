"""Download and load neural networks for the Python API and the command-line tool.

The module also chooses the number of CPU threads. The Snakemake workflow has its own rules for
downloads and threads.
"""

import atexit
import os
import shutil
import tempfile
from contextlib import AbstractContextManager
from functools import cache
from pathlib import Path
from typing import Any, get_args

import pooch

from flowpose._utils.extras import require
from flowpose._utils.loading import open_once
from flowpose._utils.resources import count_cores
from flowpose.arrays import File, Frames
from flowpose.doubts import Doubt, collect_doubts, override_verdicts
from flowpose.errors import check
from flowpose.flow.estimator import Estimator
from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.fast_weights import check_fit_for_new_flow, read_doubts
from flowpose.flow.networks.opening import Device, Module, open_estimator
from flowpose.io.storage.manifest import extract_member, write_manifest
from flowpose.io.storage.user_files import list_user_files
from flowpose.settings import DEFAULT_DOWNLOADS, DOWNLOADS, FlowSettings
from flowpose.settings.downloads import DEMO_VIDEO, LANDMARKS

# The default limit of threads. The rules of the Snakemake workflow have the same limit.
_MAX_THREADS = 4


def load_network(
    flow: FlowSettings, network: Module | None, device: Device, frames: Frames, seed: int = 0
) -> AbstractContextManager[Any]:
    """Load an optical flow network in PyTorch, to finetune it or run it on one video clip.

    Args:
        flow: The network's architecture, weights and precision.
        network: A PyTorch module to use instead of the checkpoint in `flow`, or None. The module is
            copied, not modified.
        device: Where the flow network runs: "cpu", "cuda", or "auto" for a GPU if there is one.
        frames: The clip's frames. If the network is RAFT, its encoder outputs for these frames are
            cached on disk.
        seed: The seed of any random weights that no checkpoint sets.

    Returns:
        A context manager that provides the loaded `Network`.

    Raises:
        InputError: The device is unknown, or the network cannot be loaded.
    """
    from flowpose.flow.networks.network import open_network

    check_device(device)
    weights = _choose_weights(flow, network)
    return open_network(flow, weights, device, count_threads(), _get_cache(flow, frames), seed=seed)


def load_estimator(
    flow: FlowSettings,
    network: Module | None,
    device: Device,
    frames: Frames | None = None,
    *,
    is_lazy: bool = False,
) -> AbstractContextManager[Estimator]:
    """Load an optical flow estimator for inference: dense inverse search or a network.

    Args:
        flow: The estimator's model, weights and precision.
        network: A PyTorch module to use instead of the checkpoint in `flow`, or None. The module is
            copied, not modified.
        device: Where the flow network runs: "cpu", "cuda", or "auto" for a GPU if there is one.
        frames: The frames that will be processed, or None. If given, RAFT's encoder outputs for
            them are cached on disk, so that a later finetuning can reuse them.
        is_lazy: Set this if flows are computed on demand, with other code running in between. Each
            computation must then be inside `with estimator.activate()`. This option also makes the
            estimator use all CPU cores.

    Returns:
        A context manager that provides the estimator. When a data set is processed, each worker
        process loads the estimator only once, and reuses it for the next video.

    Raises:
        InputError: The device is unknown, or the network cannot be loaded.
    """
    check_device(device)
    weights = _choose_weights(flow, network)
    threads = count_cores() if is_lazy else count_threads()
    opening = open_estimator(flow, weights, device, threads, _get_cache(flow, frames), is_lazy)
    # The preview flow for the web page differs only in settings that the network does not read, so
    # it can share the loaded network.
    return open_once(flow.model_dump_json(exclude={"crop_area_px", "fusion"}), opening)


def check_weights(flow: FlowSettings, network: Module | None, trust_inputs: bool) -> list[Doubt]:
    """Refuse RAFT's weights from the fast mode for a flow from scratch, unless they are trusted.

    Returns:
        The doubts for the flow to take on: those of the weights' training, and "overridden" for
        weights from the fast mode.

    Raises:
        InputError: `network`, or else the file `flow.weights`, is from the fast mode.
    """
    weights = flow.weights_file if network is None else network
    with collect_doubts(*read_doubts(weights)) as doubts, override_verdicts(trust_inputs):
        check_fit_for_new_flow(weights, "flow.weights")
    return doubts


def locate_file(path: str) -> File:
    """Return the local path of a file, and download it first if it is one that flowpose supplies.

    flowpose supplies default network weights and a demo video. The settings refer to them by paths
    in resources/downloads. If such a file is not there, a copy in the user's cache folder is used,
    which is downloaded on the first call.

    Args:
        path: The path as given in the settings.

    Returns:
        The path of the copy in the cache folder if that copy is used, and otherwise `path`.

    Raises:
        FlowposeError: The download has failed.
    """
    for name, download in DEFAULT_DOWNLOADS.items():
        if Path(path).is_relative_to(f"{DOWNLOADS}/{name}") and not Path(path).exists():
            member = str(Path(path).relative_to(f"{DOWNLOADS}/{name}"))
            # Another version of the download gets another folder.
            folder = Path(pooch.os_cache("flowpose"), f"{name}-{download['sha256'][:12]}")
            if not (folder / member).exists():
                # This import is slow, and most processes never download anything.
                from flowpose.io.storage.download import fetch

                manifest = folder / "fetched" / "VERIFIED.sha256"
                write_manifest(manifest, fetch(manifest.parent, **download))
                extract_member(manifest, member, folder)
            return folder / member
    return path


def fetch_demo_video() -> str:
    """Download a short demo video of one person, and return its path.

    The video is part of the demo of Pose2Sim. The first call downloads 50 MB into the user's cache
    folder, and later calls reuse the file.

    Returns:
        The path of an MP4 file of 1080 x 1920 pixels.

    Raises:
        FlowposeError: The download has failed.

    Examples:
        >>> flowpose.steps.fetch_demo_video()
        '...cam01.mp4'
    """
    return str(locate_file(DEMO_VIDEO))


def fetch_landmark_network() -> str:
    """Download MediaPipe's landmark network, which estimates the joints, and return its path.

    The first call downloads the file into the user's cache folder.

    Returns:
        The path of pose_landmark_full.tflite.

    Raises:
        FlowposeError: The download has failed.

    Examples:
        >>> flowpose.steps.fetch_landmark_network()
        '...pose_landmark_full.tflite'
    """
    return str(locate_file(LANDMARKS))


def count_threads() -> int:
    """Choose the number of CPU threads for a video decoder or a network.

    Returns:
        The number of available cores, but at most four unless the environment variable
        OMP_NUM_THREADS is set.
    """
    return count_cores() if os.environ.get("OMP_NUM_THREADS") else min(count_cores(), _MAX_THREADS)


def check_device(device: str, *, is_used: bool = True) -> None:
    """Validate the argument `device`, which says whether networks run on the CPU or on a GPU.

    Args:
        device: The user's value, which must be "auto", "cpu" or "cuda".
        is_used: Whether the settings include a network that can run on a GPU.

    Raises:
        InputError: The value is unknown, or is "cuda" although nothing would run on a GPU.
    """
    problem = "cuda has no effect, as these settings run only on a CPU"
    check(is_used or device != "cuda", "device", problem, "leave device out")
    problem = f"expected auto, cpu or cuda, found {device!r}"
    check(device in get_args(Device), "device", problem, "CUDA_VISIBLE_DEVICES selects a GPU")


def list_network_files(flow: FlowSettings) -> list[str]:
    """List the user-supplied files of an optical flow network, and check that it can run.

    Args:
        flow: The settings of the flow estimator.

    Returns:
        The paths of the user's weights, of the network's Python code, and of any other files in the
        setting `flow.files`. The default weights are not listed. The list is empty if the flow
        estimator is not a neural network.

    Raises:
        InputError: PyTorch is not installed, a file is missing, or the code is not valid Python.
    """
    if not flow.is_network:
        return []
    require("torch", "torch", f"flow: {flow.model}")
    is_own = flow.weights_file and flow.weights != FlowSettings().weights
    return list_user_files("flow", flow.model, [*flow.files, flow.weights if is_own else None])


def _choose_weights(flow: FlowSettings, network: Module | None) -> File | Module | None:
    """Return the source of a flow network's weights: a PyTorch module or a checkpoint file.

    If the user has passed a module as `network`, it is returned. Otherwise, the result is the
    checkpoint that the settings `flow` specify; the default one, or one of torchvision's, is
    downloaded if necessary. The result is None for a flow estimator without a checkpoint.
    """
    if flow.is_network:
        require("torch", "torch", f"flow: {flow.model}")
    if network is None and flow.weights in flow.kind.checkpoint_names:
        from flowpose.flow.networks.raft.weights import download_raft

        return download_raft(flow.model, flow.weights)
    return locate_file(flow.weights_file) if network is None and flow.weights_file else network


def _get_cache(flow: FlowSettings, frames: Frames | None) -> Cache:
    """Return the location of the temporary disk cache for RAFT.

    The cache holds compiled versions of the network and the encoder features of `frames`. It is
    deleted when Python exits, so it cannot contain entries from an older version of the code.
    """
    # Only RAFT uses the cache, so other estimators need no folder.
    folder = _make_temporary_folder() if flow.kind.is_optimised else Path(os.devnull)
    return Cache(folder, code="", frames=frames)


@cache
def _make_temporary_folder() -> Path:
    """Create this process's temporary folder on the first call. It is deleted when Python exits."""
    folder = tempfile.mkdtemp(prefix="flowpose-")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return Path(folder)
