"""Download a public folder from Google Drive, which refuses requests that follow too quickly."""

import logging
import re
import sys
import time
from collections import Counter, deque
from contextlib import redirect_stderr, redirect_stdout
from io import StringIO
from pathlib import Path

import gdown
from gdown.exceptions import DownloadError

from flowpose.errors import FlowposeError, Message, format_count
from flowpose.io.storage.atomic import atomic_write
from flowpose.io.storage.hashes import list_files_below

# The pauses after failures in a row. gdown's own retries do not cover a refusal or a listing.
_FILE_PAUSES_S = (5, 15, 45, 120, 300)
# These are short, because a machine without a network fails here.
_LISTING_PAUSES_S = (5, 15)

_log = logging.getLogger(__name__)


def fetch_drive_folder(folder: Path, folder_id: str, timeout_s: float) -> list[Path]:
    """Download the files of a Drive folder and its subfolders, except those that are here already.

    Args:
        folder: The local folder that receives the files.
        folder_id: The last part of the Drive folder's URL.
        timeout_s: How long Drive may be silent before a request has failed.

    Returns:
        The local path of each file that Drive lists.

    Raises:
        FlowposeError: After several pauses, Drive still fails, or lists no files in the folder or
            in a subfolder. The files that have arrived stay.
    """
    ids = {folder / name: id_ for name, id_ in _list_files(folder, folder_id, timeout_s).items()}
    missing = deque(path for path in ids if not path.is_file())
    pauses = iter(_FILE_PAUSES_S)
    while missing:
        try:
            _download_file(missing[0], ids[missing[0]], timeout_s)
        except (DownloadError, OSError) as error:
            state: Message = f"{len(ids) - len(missing)} of {len(ids)} files are in {folder}"
            _pause_or_fail(next(pauses, None), folder_id, state, error)
            # A file that has used up its own quota must not hold up the others.
            missing.rotate(-1)
        else:
            missing.popleft()
            pauses = iter(_FILE_PAUSES_S)
    return list(ids)


def _list_files(folder: Path, folder_id: str, timeout_s: float) -> dict[str, str]:
    """Ask Drive for the ID of each file in a folder, by the file's relative path."""
    pauses = iter(_LISTING_PAUSES_S)
    while True:
        try:
            return _read_listing(folder_id, timeout_s)
        except (DownloadError, OSError) as error:
            count = format_count(len(list_files_below(folder)) if folder.is_dir() else 0, "file")
            state: Message = f"cannot list the folder, and {folder} has {count}"
            _pause_or_fail(next(pauses, None), folder_id, state, error)


def _read_listing(folder_id: str, timeout_s: float) -> dict[str, str]:
    """List a folder once, and raise a `DownloadError` if it or any subfolder has no file.

    gdown takes any page without links, such as a notice, for an empty folder.
    """
    # gdown returns only the files. It names the subfolders only in what it prints.
    with redirect_stdout(printed := StringIO()), redirect_stderr(StringIO()):
        files: list = gdown.download_folder(
            id=folder_id, skip_download=True, quiet=False, use_cookies=False, timeout=timeout_s
        )
    if not files:
        raise DownloadError("the listing is empty")
    names = re.findall(r"^Retrieving folder \S+ (.*)", printed.getvalue(), re.MULTILINE)
    filled = {folder for file in files for folder in Path(file.path).parents[:-1]}
    if len(names) > len(filled):
        empty = Counter(names) - Counter(folder.name for folder in filled)
        raise DownloadError(f"the listing of a subfolder is empty: {', '.join(empty)}")
    return {file.path: file.id for file in files}


def _download_file(path: Path, file_id: str, timeout_s: float) -> None:
    """Download one file, and leave nothing behind after a failure."""
    quiet = not sys.stderr.isatty()
    with atomic_write(path) as temporary, temporary.open("wb") as file:
        gdown.download(id=file_id, output=file, quiet=quiet, use_cookies=False, timeout=timeout_s)


def _pause_or_fail(pause_s: float | None, folder_id: str, state: Message, error: Exception) -> None:
    """Wait before the next attempt, or raise a `FlowposeError` if no pause is left."""
    if pause_s is not None:
        _log.warning("Google Drive has failed: %s. Trying again in %d s", state, pause_s)
        time.sleep(pause_s)
        return
    url = f"https://drive.google.com/drive/folders/{folder_id}"
    # gdown's messages have several lines.
    reason = " ".join(str(error).split())
    remedy = (
        "check the network, and run the same command again later, which keeps these files. Or "
        f"download {url} in a browser, unpack it, and replace `gdrive: {folder_id}` in the config "
        "by `folder: <the unpacked folder>`. For Human3.6M, that is the folder with S9 and S11, "
        "and you can instead just save it here as metro_estimates_h36m or dcpose_estimates_h36m"
    )
    raise FlowposeError(f"Google Drive has failed: {state}: {reason} ({remedy})") from error
