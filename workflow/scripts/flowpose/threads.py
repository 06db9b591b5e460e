"""Environment variables that keep flowpose fast while other programs use the same cores.

PyTorch divides each operation among its threads. A thread that has finished its share then waits
for the others by spinning, that is, in a loop that keeps its core busy. If another program has
taken the core of the thread that is still working, the spinning thread blocks the only core on
which that work could continue. Each training step has hundreds of such waits.

The variables of this module shorten the spinning. PyTorch and NumPy read them only once, on import.
So the Snakemake workflow and the command `flowpose` set them at their start. The Python API does
not set them, so its users have to do that themselves (docs/how-to/cluster.md).
"""

from collections.abc import Mapping

# How long a thread of PyTorch spins before it sleeps.
_OPENMP = {
    # GNU's OpenMP, on Linux, counts the turns of its loop. The default is 300,000. With 3,000 or
    # fewer, threads also fall asleep on idle cores, and waking them slows a finetuning.
    "GOMP_SPINCOUNT": "10000",
    # LLVM's and Intel's OpenMP, on macOS and Windows, count milliseconds. The default is 200. On a
    # busy machine, even 1 ms is as slow as that.
    "KMP_BLOCKTIME": "0",
}
# The variables above would override these more general ones, if a user has set them.
_OPENMP_POLICIES = ("OMP_WAIT_POLICY", "KMP_LIBRARY")

# OpenVINO needs no variable: its waiting threads already give way to other threads.
_OTHER_LIBRARIES = {
    # A thread of NumPy's and SciPy's OpenBLAS sleeps after 2**20 cycles. The default is 2**28.
    "OPENBLAS_THREAD_TIMEOUT": "20",
    # OpenCV gets a single thread, because flowpose itself works on several frames at a time.
    "OPENCV_FOR_THREADS_NUM": "1",
}


def choose_thread_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Choose environment variables that shorten the busy-waiting of OpenMP and OpenBLAS threads.

    This keeps flowpose fast when other programs use the same CPU cores.

    Args:
        environment: The variables that are set already, usually `os.environ`.

    Returns:
        The variables to add, by name. Settings that the user has already made in `environment` are
        respected.
    """
    has_policy = any(name in environment for name in _OPENMP_POLICIES)
    defaults = _OTHER_LIBRARIES if has_policy else _OPENMP | _OTHER_LIBRARIES
    return {name: value for name, value in defaults.items() if name not in environment}
