"""Recognise that a run on one video would change nothing.

Importing the libraries for a run takes longer than this check, so the module must not import NumPy.
"""

import logging
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from flowpose.command.clip_folder import ClipFolder, read_summary, read_video_path
from flowpose.command.stamps import Task, hash_settings
from flowpose.command.version import VERSION
from flowpose.errors import FlowposeError
from flowpose.frames.video.file_names import name_video
from flowpose.io.storage.result_folder import status
from flowpose.settings import ExtractionSettings

_log = logging.getLogger(__name__)


def report_finished(
    video: Path | str, folder: Path | str, settings: Mapping[str, Any] | None = None
) -> bool:
    """Tell whether `extract_video` would change nothing, and if so, log its warnings again.

    No frame is decoded. The command `flowpose` skips a video for which the result is true.

    Args:
        video: The path of a video file, or of a folder of images.
        folder: The output folder of this video.
        settings: A dictionary of settings, as `extract_video` takes it.

    Returns:
        Whether the folder's last run had these settings and has finished, and the video, your own
        files, flowpose's code and the results are all unchanged since.

    Examples:
        >>> flowpose.steps.report_finished(video, "a/new/folder")
        False
    """
    # `extract_video` says what is wrong with the settings or the folder.
    with suppress(OSError, FlowposeError):
        keys = ExtractionSettings.parse(settings or {})
        task = Task(name_video(video), Path(video), Path(folder), keys)
        summary = read_summary(task.folder)
        if not summary or summary.warnings is None:
            return False
        # A stamp ignores a setting without an effect, but a new run would refuse that setting.
        earlier = summary.version, summary.settings, read_video_path(task.folder)
        if earlier != (VERSION, hash_settings(keys), task.video.resolve()):
            return False
        results = ClipFolder(task, summary.files, VERSION)
        if results.is_finished() and all(map(results.has, results.list_retained())):
            for message in summary.warnings:
                _log.warning(message)
            status.info("Up to date: all results in %s", folder)
            results.report_retained()
            return True
    return False
