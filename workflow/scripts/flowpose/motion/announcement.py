"""What the terminal says of the motion at the end of a run. Snakemake's own process runs this."""

from pathlib import Path


def announce_motion(folder: Path, since: float) -> list[str]:
    """Return paragraphs that quote the summary of a motion, and say where its page is.

    Args:
        folder: The folder of a sequence, or of a data set with several.
        since: The start of the run, as `time.time()`. Older files may be out of date.
    """
    summary, page = folder / "motion.md", folder / "page.html"
    new = [path for path in (summary, page) if path.exists() and path.stat().st_mtime >= since]
    paragraphs = [summary.read_text(encoding="utf-8").split("\n\n")[1]] if summary in new else []
    if page in new:
        paragraphs.append(f"Open in a browser: {page.resolve().as_uri()}")
    return paragraphs
