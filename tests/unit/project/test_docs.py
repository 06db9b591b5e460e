"""The documents are up to date, and what they refer to exists."""

import re
import runpy
from dataclasses import fields
from pathlib import Path

import pytest

from flowpose.config import EnergyConfig

ROOT = Path(__file__).parents[3]
PATTERNS = "*.md", "config/*.md", "docs/*.md", "resources/*/README.md", "tests/*/README.md"
PAGES = sorted(str(page.relative_to(ROOT)) for pattern in PATTERNS for page in ROOT.glob(pattern))
FOLDERS = "benchmarks|config|docs|envs|findings|flowpose|planning|profiles|tests|training|workflow"


def anchors(page):
    """The anchors that GitHub gives to the headings of a page."""
    headings = re.findall(r"^#+ (.*)", page.read_text(), re.MULTILINE)
    return [re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings]


@pytest.mark.parametrize("name", PAGES)
def test_relative_links_lead_somewhere(name):
    page = ROOT / name
    for path, anchor in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)", page.read_text()):
        target = page.parent / path if path else page
        assert target.exists()
        assert not anchor or anchor in anchors(target)


# The changelog also names what was removed.
@pytest.mark.parametrize("name", [name for name in PAGES if name != "CHANGELOG.md"])
def test_named_paths_exist(name):
    for path in re.findall(rf"(?<![\w/.-])(?:{FOLDERS})/[\w/.-]*\w", (ROOT / name).read_text()):
        assert (ROOT / path).exists() or (ROOT / "workflow" / "scripts" / path).exists(), path


def test_the_pages_that_code_and_configs_name_exist():
    for pattern in ("workflow/**/*.py", "workflow/*/*.smk", "workflow/*/*.rst", "config/*.yaml"):
        for file in ROOT.glob(pattern):
            assert set(re.findall(r"docs/[\w-]+\.md", file.read_text())) <= set(PAGES), file


def test_the_named_sigmas_of_the_energy_exist_and_the_method_names_all():
    sigmas = {field.name for field in fields(EnergyConfig)}
    in_readme, in_method = (
        set(re.findall(r"\bsigma_\w+", (ROOT / name).read_text()))
        for name in ("README.md", "docs/method.md")
    )
    assert in_readme and in_readme <= sigmas
    assert in_method == sigmas


def test_the_keys_of_the_config_are_those_of_the_schema():
    script = runpy.run_path(str(ROOT / "docs" / "config_keys.py"))
    assert script["PAGE"].read_text() == script["current_page"](), "run `make docs`"
