"""Take the README's picture of a video's page, docs/images/page.jpg: `make page-picture`.

The picture shows the page of the demo's first video as it opens, at its middle frame. The program
needs Chromium on the PATH.
"""

import shutil
import tempfile
from pathlib import Path

from playwright.sync_api import sync_playwright

import flowpose
from tools import ROOT


def main() -> None:
    """Process the video as the command `flowpose` does, and take a screenshot of its page."""
    with tempfile.TemporaryDirectory() as folder, sync_playwright() as playwright:
        video = shutil.copy(flowpose.steps.fetch_demo_video(), Path(folder, "my.mp4"))
        flowpose.steps.extract_video(video, Path(folder, "my"))
        page = playwright.chromium.launch(executable_path=shutil.which("chromium")).new_page()
        page.set_viewport_size({"width": 1366, "height": 688})
        page.goto(Path(folder, "my/page.html").as_uri())
        page.wait_for_function("document.querySelector('video').readyState > 1")
        slider = page.locator("#slider")
        slider.fill(str(int(slider.get_attribute("max")) // 2))
        page.wait_for_function("!document.querySelector('video').seeking")
        page.screenshot(path=ROOT / "docs/images/page.jpg", quality=85)


if __name__ == "__main__":
    main()
