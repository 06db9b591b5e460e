"""The function `load`, which opens any folder of results."""

import os
from pathlib import Path
from typing import Any

from flowpose.arrays import File
from flowpose.errors import InputError, check
from flowpose.io.storage.user_files import suggest_path
from flowpose.loading.study import Study, is_sequence, is_study, open_sequence
from flowpose.loading.video_folder import SavedPoses, is_video_folder

# A study is at most this far below the folder of its project.
_SEARCH_DEPTH = 2


def load(folder: File, *, trust_code: bool = False) -> Any:
    """Open the saved results of a study, or those of the command `flowpose` for one video.

    Nothing is computed or written, and a file is read only when you ask for its content. You need
    neither Snakemake nor the videos. The folder may have been moved, may be from an earlier
    flowpose, and a run may still be working in it. docs/tutorials/experiments.md has examples.

    Args:
        folder: A study's folder, such as `results/study`, the folder of one of its sequences, or
            the command's folder for a video, such as `results/walk`.
        trust_code: Whether `Result.network` may run the Python file that builds a study's own
            network. Nothing else runs any code of the study.

    Returns:
        For a study, a `Study`. For a sequence, what `study[sequence]` gives. For the command's
        folder, the `VideoPoses`, with a further attribute `flows`. That is the `OpticalFlow` of a
        run with `--export flo` or `--export kitti`, and otherwise None.

    Raises:
        InputError: The folder has no results. The message lists the folders in it that have some.
        FlowposeError: A newer flowpose has written the results.

    Examples:
        >>> import tempfile
        >>> settings = {"frames": {"end": 0.1}, "page": False}
        >>> with tempfile.TemporaryDirectory() as folder:
        ...     _ = flowpose.steps.extract_video(video, folder, settings)
        ...     flowpose.load(folder)[1].frames.tolist()
        [0, 2, 4]
    """
    problem = f"expected the path of a folder, found {type(folder).__name__}"
    check(isinstance(folder, str | os.PathLike), "folder", problem)
    given = Path(folder).expanduser()
    check(given.exists(), given, "no such folder", suggest_path(str(given)))
    check(given.is_dir(), given, "expected a folder, found a file", f"load {given.parent}")
    # The working directory may change before a file is read.
    path = given.resolve()
    if is_video_folder(path):
        return SavedPoses(path)
    if is_sequence(path):
        return open_sequence(path, trust_code)
    if is_study(path):
        return Study(path, trust_code)
    inside = (item for n in range(_SEARCH_DEPTH) for item in given.glob("*/" * n + "[!.]*/"))
    found = sorted(str(item) for item in inside if is_video_folder(item) or is_study(item))
    remedy = f"load one of {', '.join(found)}" if found else "name a folder such as results/study"
    raise InputError(f"{given}: these are not the results of one study or one video ({remedy})")
