"""A pool of worker processes in which the death of a worker fails only its current task.

In Python's own pools, a killed worker fails all tasks or hangs the pool, and it remains unknown
which task was the cause. flowpose uses this pool to process the videos of a data set.
"""

import multiprocessing
import os
import signal
import sys
from collections import deque
from collections.abc import Callable, Generator, Iterable, Mapping
from contextlib import suppress
from multiprocessing.connection import Connection, wait
from threading import RLock, Thread
from typing import Any, NamedTuple

from tqdm import tqdm

from flowpose._utils.allocator import keep_freed_memory

# A worker without further tasks gets this long to clean up.
_EXIT_TIMEOUT_S = 10
# On Windows, a process can wait for only about this many pipes at a time.
_MAX_WORKERS = 60 if sys.platform == "win32" else sys.maxsize


class Death(NamedTuple):
    """The placeholder for a task's result when the worker process died during the task.

    Attributes:
        cause: The signal or the exit status of the process, and advice for the user.
    """

    cause: str


def map_in_workers(
    function: Callable[[Any], Any],
    tasks: Iterable[Any],
    n_workers: int,
    environment: Mapping[str, str],
) -> Generator[tuple[Any, Any], None, None]:
    """Call a function on each task in parallel worker processes, surviving crashes of workers.

    A worker that dies is replaced, and the remaining tasks continue. Closing the generator kills
    all workers.

    Args:
        function: A picklable function of one task.
        tasks: The picklable arguments, one for each call.
        n_workers: The maximum number of worker processes.
        environment: Additional environment variables for the workers.

    Yields:
        Pairs of a task and its result, in the order of completion. If the worker has died during
        the task, the result is a `Death`.
    """
    waiting, busy = deque(tasks), dict[Any, _Worker]()
    try:
        while waiting or busy:
            while waiting and len(busy) < min(n_workers, _MAX_WORKERS):
                worker = _Worker(environment)
                busy[worker.pipe] = worker
                worker.send(function, waiting.popleft())
            for pipe in wait(list(busy)):
                task, result = busy[pipe].task, busy[pipe].receive()
                if waiting and not isinstance(result, Death):
                    busy[pipe].send(function, waiting.popleft())
                else:
                    # Stop the idle worker now, because another one may be waiting for its GPU.
                    busy.pop(pipe).stop(_EXIT_TIMEOUT_S)
                yield task, result
    finally:
        for worker in busy.values():
            worker.stop(0)


class _Worker:
    """A handle of one spawned worker process, which runs one task at a time.

    Args:
        environment: Additional environment variables for the process.

    Attributes:
        pipe: The connection through which tasks are sent and results are received.
        task: The task that was sent last.
    """

    def __init__(self, environment: Mapping[str, str]) -> None:
        # A forked process hangs if its parent has used OpenCV's threads.
        context = multiprocessing.get_context("spawn")
        self.pipe, other_end = context.Pipe()
        self._process = context.Process(target=_serve, args=(other_end,))
        # Libraries read these variables when they are loaded, so the worker cannot set them itself.
        earlier = dict(os.environ)
        os.environ.update(environment)
        try:
            self._process.start()
        finally:
            for name in environment:
                del os.environ[name]
            os.environ.update(earlier)
        other_end.close()

    def send(self, function: Callable[[Any], Any], task: Any) -> None:
        """Ask the worker to call a function on a task, without waiting for the result.

        Args:
            function: A picklable function of one argument.
            task: The picklable argument for the function.
        """
        self.task = task
        # `receive` notices a dead worker.
        with suppress(OSError):
            self.pipe.send((function, task))

    def receive(self) -> Any:
        """Wait for the worker process to finish its current task, and return the result.

        If the process dies instead, the return value is a `Death` object that describes the cause.
        """
        try:
            return self.pipe.recv()
        except (EOFError, OSError):
            self.stop(_EXIT_TIMEOUT_S)
            code = self._process.exitcode or 0
            cause = str(signal.strsignal(-code)) if code < 0 else f"exit status {code}"
            # Linux and macOS send the signal 9, SIGKILL, if the memory is exhausted.
            if code == -9:
                return Death(f"{cause} (the memory may have run out; use fewer jobs)")
            return Death(f"{cause} (run flowpose on this video alone to see the reason)")

    def stop(self, timeout_s: float) -> None:
        """Ask the worker process to exit, and kill it if it still runs after the timeout."""
        self.pipe.close()
        self._process.join(timeout_s)
        self._process.kill()
        self._process.join()


def _serve(pipe: Connection) -> None:
    """Run a worker's main loop: receive tasks and send back results until the pipe is closed."""
    # Ctrl-C reaches all processes. The parent handles it.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    Thread(target=_exit_with_parent, daemon=True).start()
    keep_freed_memory()
    # tqdm's own lock would outlive a killed worker, and Python would warn of that.
    tqdm.set_lock(RLock())
    # The processes of a user's model must not keep the pipe open after this one's death. On
    # Windows, they do not inherit it anyway.
    if sys.platform != "win32":
        os.set_inheritable(pipe.fileno(), False)
        os.register_at_fork(after_in_child=pipe.close)
    with suppress(EOFError, ConnectionError):
        while True:
            function, task = pipe.recv()
            pipe.send(function(task))


def _exit_with_parent() -> None:
    """Wait until the parent process ends, and then terminate this worker process.

    This runs in a background thread of each worker. It ensures that no worker stays behind and
    keeps an output folder locked if the parent process is killed.
    """
    if parent := multiprocessing.parent_process():
        parent.join()
        os._exit(1)
