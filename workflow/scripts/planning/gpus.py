"""Whether the jobs of a run on this machine get a GPU."""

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
    """Decide whether the networks run on a GPU. If `auto` finds one that does not work, say why.

    Args:
        uses_conda: Whether jobs have their own PyTorch, which may not be installed yet.
    """
    if device != "auto" or shutil.which("nvidia-smi") is None:
        return device == "cuda"
    has_torch = not uses_conda and importlib.util.find_spec("torch") is not None
    if problem := _ask_torch() if has_torch else _ask_driver():
        print(f"device: auto uses the CPU, because {problem}", file=sys.stderr)
    return not problem


def _ask_torch() -> str:
    """Call `find_gpu_problem` in another process, so that Snakemake's own holds no GPU."""
    code = "from flowpose._utils.devices import find_gpu_problem; print(find_gpu_problem())"
    command = [sys.executable, "-c", code]
    run = subprocess.run(command, cwd=Path(__file__).parents[1], capture_output=True, text=True)
    return "PyTorch cannot be imported" if run.returncode else run.stdout.strip()


def _ask_driver() -> str:
    """Say why the GPUs that nvidia-smi lists will not work. It is empty if they will."""
    command = ["nvidia-smi", "--query-gpu=driver_version,compute_cap", "--format=csv,noheader"]
    lines = subprocess.run(command, capture_output=True, text=True).stdout.splitlines()
    try:
        gpus = [(int(line.split(".")[0]), float(line.split(",")[1])) for line in lines]
    except (ValueError, IndexError):
        gpus = []
    if gpus and all(driver >= _MIN_DRIVER and chip >= _MIN_CAPABILITY for driver, chip in gpus):
        return ""
    return f"PyTorch needs at least driver {_MIN_DRIVER} and compute capability {_MIN_CAPABILITY}"
