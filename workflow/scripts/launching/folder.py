"""Recognise and set up the folder of a study: its Snakefile, its config and its profiles."""

import shutil
from pathlib import Path

from flowpose.errors import check
from flowpose.home import HOME
from flowpose.io.storage.atomic import write_text

TEMPLATE = Path(__file__).parent / "template"
CONFIG = Path("config/config.yaml")
# Where Snakemake looks for a workflow, in its order.
_SNAKEFILES = ("Snakefile", "snakefile", "workflow/Snakefile", "workflow/snakefile")
# A run writes these, whatever its dataset is called.
_TABLES = ("results/table.csv", "results/table.md", "results/sequences.csv")
_ELSEWHERE = "run flowpose study in another folder"


def is_study(folder: Path) -> bool:
    """Tell whether a folder has been set up. The user may have added rules to its Snakefile.

    Raises:
        InputError: The folder has the Snakefile of another workflow.
    """
    for path in (folder / name for name in _SNAKEFILES):
        if path.exists():
            is_ours = b"FLOWPOSE_SNAKEFILE" in path.read_bytes()
            check(is_ours, path, "this folder already has another Snakemake workflow", _ELSEWHERE)
            return True
    return False


def set_up(folder: Path, config: str) -> None:
    """Write the files of a study. No file is replaced, so a user's own cluster profile stays.

    Args:
        folder: The folder, which need not exist.
        config: The text of config/config.yaml.

    Raises:
        InputError: A file is in the way. Nothing has been written then.
    """
    default = Path("profiles/default/config.yaml")
    remedy = f"rename it and pass it with --configfile, or {_ELSEWHERE}"
    check(_is_free(folder / CONFIG, config), folder / CONFIG, "the file exists already", remedy)
    # Without our profile, outdated results could count as up to date.
    is_free = _is_free(folder / default, (HOME / default).read_text("utf-8"))
    check(is_free, folder / default, "the file exists already", f"move it, or {_ELSEWHERE}")
    if not (folder / ".snakemake/flowpose").exists():
        for table in (folder / name for name in _TABLES):
            check(not table.exists(), table, "a run would replace it", f"move it, or {_ELSEWHERE}")

    for source in filter(Path.is_file, HOME.glob("profiles/*/*")):
        if not (copy := folder / source.relative_to(HOME)).exists():
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(source, copy)
            # The scripts must be executable. The installed files may be read-only.
            copy.chmod(copy.stat().st_mode | source.stat().st_mode & 0o111)
    (folder / CONFIG).parent.mkdir(exist_ok=True)
    write_text(folder / CONFIG, config)
    # This file comes last, so that an interrupted call is simply repeated.
    write_text(folder / "Snakefile", (TEMPLATE / "Snakefile").read_text("utf-8"))


def _is_free(path: Path, text: str) -> bool:
    """Tell whether a file is missing, or has this text already."""
    return not path.exists() or path.read_bytes() == text.encode()
