"""Debian's Chromium, for the tests of the page."""

import os
import shutil
import subprocess

import pytest


def install_chromium():
    """As root, by apt-get."""
    commands = (
        ["apt-get", "update"],
        ["apt-get", "install", "--yes", "--no-install-recommends", "chromium"],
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
            pytest.fail(f"chromium cannot be installed: {done.stderr[-500:]}")


@pytest.fixture(scope="session")
def browser():
    if "FLOWPOSE_BROWSER" not in os.environ:
        pytest.skip("left out, as it installs Chromium: make test-browser")
    from playwright.sync_api import sync_playwright

    if not shutil.which("chromium"):
        install_chromium()
    with sync_playwright() as playwright:
        # A sandbox of its own is not for root.
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium"), args=["--no-sandbox"]
        )
        yield browser
        browser.close()
