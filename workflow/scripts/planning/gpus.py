"""Detection of a usable GPU, which decides whether jobs request one with `device: auto`."""

import importlib.util
import shutil
import subprocess
import sys
from functools import cache
from pathlib import Path

# What the PyTorch of envs/torch.yaml needs. It is built for CUDA 13.
_MIN_DRIVER = 580
_MIN_CAPABILITY = 7.5


@cache
def has_gpu(device: str, *, uses_conda: bool) -> bool:
    """Decide whether the jobs with neural networks should request a GPU.

    If `device` is "auto" and the machine has a GPU that PyTorch cannot use, the reason is printed
    once.

    Args:
        device: The config key `device`. "cuda" and "cpu" are followed without any test.
        uses_conda: Whether the jobs run in conda environments. PyTorch may then not be installed
            yet, so only the driver and the GPU's compute capability are tested.

    Returns:
        True if the jobs should run on a GPU.
    """
    if device != "auto" or shutil.which("nvidia-smi") is None:
        return device == "cuda"
    has_torch = not uses_conda and importlib.util.find_spec("torch") is not None
    if problem := _ask_torch() if has_torch else _ask_driver():
        print(f"device: auto uses the CPU, because {problem}", file=sys.stderr)
    return not problem


def _ask_torch() -> str:
    """Ask PyTorch why it cannot use the GPU; return an empty string if it can.

    The test runs in a subprocess, so that Snakemake's own process does not occupy the GPU.
    """
    code = "from flowpose._utils.devices import find_gpu_problem; print(find_gpu_problem())"
    command = [sys.executable, "-c", code]
    run = subprocess.run(command, cwd=Path(__file__).parents[1], capture_output=True, text=True)
    return "PyTorch cannot be imported" if run.returncode else run.stdout.strip()


def _ask_driver() -> str:
    """Ask nvidia-smi whether the driver and any GPU are recent enough for PyTorch.

    The result is an empty string if they are, and otherwise states the requirements.
    """
    command = ["nvidia-smi", "--query-gpu=driver_version,compute_cap", "--format=csv,noheader"]
    lines = subprocess.run(command, capture_output=True, text=True).stdout.splitlines()
    try:
        gpus = [(int(line.split(".")[0]), float(line.split(",")[1])) for line in lines]
    except (ValueError, IndexError):
        gpus = []
    if any(driver >= _MIN_DRIVER and chip >= _MIN_CAPABILITY for driver, chip in gpus):
        return ""
    return f"PyTorch needs at least driver {_MIN_DRIVER} and compute capability {_MIN_CAPABILITY}"
