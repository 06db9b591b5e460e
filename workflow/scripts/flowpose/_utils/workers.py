"""Worker processes whose death costs only their present task.

In Python's own pools, it would fail all tasks or hang, and we would not learn which was the cause.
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

# A worker without further tasks gets this long to clean up.
_EXIT_TIMEOUT_S = 10
# On Windows, a process can wait for only about this many pipes at a time.
_MAX_WORKERS = 60 if sys.platform == "win32" else sys.maxsize


class Death(NamedTuple):
    """Takes the place of a task's result if the worker process has ended during the task.

    Attributes:
        cause: The signal or the exit status, and what the user can do.
    """

    cause: str


def map_in_workers(
    function: Callable[[Any], Any],
    tasks: Iterable[Any],
    n_workers: int,
    environment: Mapping[str, str],
) -> Generator[tuple[Any, Any], None, None]:
    """Call a function on each task. Closing the generator kills the workers.

    Args:
        environment: Further variables of the workers.

    Yields:
        Each task with its result or a `Death`, in the order in which they end.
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
                    # It ends now, as another one may be waiting for its GPU.
                    busy.pop(pipe).stop(_EXIT_TIMEOUT_S)
                yield task, result
    finally:
        for worker in busy.values():
            worker.stop(0)


class _Worker:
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
        """Start a task, without waiting for its result."""
        self.task = task
        # `receive` notices a dead worker.
        with suppress(OSError):
            self.pipe.send((function, task))

    def receive(self) -> Any:
        """Wait for the result of the task. It is a `Death` if the process has ended."""
        try:
            return self.pipe.recv()
        except (EOFError, OSError):
            self.stop(_EXIT_TIMEOUT_S)
            code = self._process.exitcode or 0
            cause = str(signal.strsignal(-code)) if code < 0 else f"exit status {code}"
            # Linux and macOS send the signal 9, SIGKILL, if the memory is exhausted.
            if code == -9:
                return Death(f"{cause} (if the memory was too small, use fewer jobs)")
            return Death(f"{cause} (run flowpose on this video alone to see the reason)")

    def stop(self, timeout_s: float) -> None:
        """Let the process end, and kill it if that takes longer than the timeout."""
        self.pipe.close()
        self._process.join(timeout_s)
        self._process.kill()
        self._process.join()


def _serve(pipe: Connection) -> None:
    """Do the tasks of a worker, until its pipe is closed."""
    # Ctrl-C reaches all processes. The parent handles it.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    Thread(target=_exit_with_parent, daemon=True).start()
    # Its own lock would outlive a killed worker, and Python would warn of that.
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
    """The worker of a killed run would keep the lock of its clip."""
    if parent := multiprocessing.parent_process():
        parent.join()
        os._exit(1)
