"""Take the README's picture of a video's page, docs/images/page.jpg: `make page-picture`.

The picture shows the page of a runner's first seconds, as the page opens. The program needs
Chromium on the PATH.
"""

import shutil
import tempfile
from pathlib import Path

from playwright.sync_api import sync_playwright

import flowpose
from tools import ROOT
from tools.treadmill import fetch_treadmill


def main() -> None:
    """Process the video as the command `flowpose` does, and take a screenshot of its page."""
    with tempfile.TemporaryDirectory() as folder, sync_playwright() as playwright:
        source = fetch_treadmill()
        video = shutil.copy(source, Path(folder, "runner.mp4"))
        flowpose.steps.extract_video(video, Path(folder, "runner"), {"frames": {"end": 6}})
        page = playwright.chromium.launch(executable_path=shutil.which("chromium")).new_page()
        page.set_viewport_size({"width": 1366, "height": 688})
        page.goto(Path(folder, "runner/page.html").as_uri())
        page.wait_for_function("document.querySelector('video').readyState > 1")
        page.wait_for_function("!document.querySelector('video').seeking")
        page.screenshot(path=ROOT / "docs/images/page.jpg", quality=85)


if __name__ == "__main__":
    main()
