"""Debian's Chromium and Firefox, for the tests of the page."""

import os
import shutil
import subprocess

import pytest
from firefox import open_firefox


def install(program, *libraries):
    """As root, by apt-get, unless the program is there."""
    if "FLOWPOSE_BROWSER" not in os.environ:
        pytest.skip("left out, as it installs a browser: make test-browser")
    if shutil.which(program):
        return
    commands = (
        ["apt-get", "update"],
        ["apt-get", "install", "--yes", "--no-install-recommends", program, *libraries],
    )
    for command in commands:
        done = subprocess.run(
            command,
            env=os.environ | {"DEBIAN_FRONTEND": "noninteractive"},
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode:
            pytest.fail(f"{program} cannot be installed: {done.stderr[-500:]}")


# While Playwright is open, Snakemake cannot plan in the same process.
@pytest.fixture(scope="module")
def browser(apt_lock):
    with apt_lock:
        install("chromium")
    from playwright.sync_api import sync_playwright

    with sync_playwright() as playwright:
        # A sandbox of its own is not for root.
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium"), args=["--no-sandbox"]
        )
        yield browser
        browser.close()


@pytest.fixture(scope="module")
def firefox(tmp_path_factory, apt_lock):
    # Firefox decodes H.264 with the system's FFmpeg.
    with apt_lock:
        install("firefox-esr", "libavcodec-extra")
    with open_firefox(tmp_path_factory.mktemp("firefox")) as page:
        yield page
