"""What a library could change in its caller's process."""

import logging
import os
import random
import sys
import warnings
from functools import partial

import cv2
import matplotlib
import numpy as np
import pooch
import torch

BACKENDS = torch.backends
_FP32_BACKENDS = {
    "all": BACKENDS,
    "cuda": BACKENDS.cudnn,
    "cuda.matmul": BACKENDS.cuda.matmul,
    **{f"cudnn.{name}": getattr(BACKENDS.cudnn, name) for name in ("conv", "rnn")},
    **{f"mkldnn.{name}": getattr(BACKENDS.mkldnn, name) for name in ("matmul", "conv", "rnn")},
}


def read_torch_state() -> dict[str, object]:
    getters = {
        "cudnn.allow_tf32": partial(getattr, BACKENDS.cudnn, "allow_tf32"),
        "matmul.allow_tf32": partial(getattr, BACKENDS.cuda.matmul, "allow_tf32"),
        "matmul precision": torch.get_float32_matmul_precision,
    }
    return {
        "threads": torch.get_num_threads(),
        "generator": hash(torch.get_rng_state().numpy().tobytes()),
        "gradients": (torch.is_grad_enabled(), torch.is_inference_mode_enabled()),
        "autocast": torch.is_autocast_enabled("cpu"),
        "defaults": (torch.get_default_dtype(), torch.get_default_device()),
        "deterministic": torch.get_deterministic_debug_mode(),
        "cudnn": (BACKENDS.cudnn.benchmark, BACKENDS.cudnn.deterministic),
        **{name: backend.fp32_precision for name, backend in _FP32_BACKENDS.items()},
        **{name: _try(getter) for name, getter in getters.items()},
    }


def read_state() -> dict[str, object]:
    loggers = logging.getLogger(), logging.getLogger("flowpose"), pooch.get_logger()
    return read_torch_state() | {
        "random numbers": hash((random.getstate(), np.random.get_state()[1].tobytes())),  # noqa: NPY002
        "NumPy": (np.geterr(), np.get_printoptions()),
        "OpenCV": cv2.getNumThreads(),
        "Matplotlib": repr(matplotlib.rcParams),
        "environment": dict(os.environ),
        "warnings": list(warnings.filters),
        "sys.path": list(sys.path),
        "logging": [(log.level, list(log.handlers), list(log.filters)) for log in loggers],
        "streams": (sys.stdout, sys.stderr, os.fstat(2).st_ino),
    }


def _try(getter) -> object:
    """PyTorch refuses to read an older switch if a newer one contradicts it."""
    try:
        return getter()
    except RuntimeError:
        return "unreadable"
