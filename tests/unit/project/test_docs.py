"""The documents are up to date, and what they refer to exists."""

import inspect
import re
import shlex
import shutil
import subprocess
from pathlib import Path

import markdown
import mini_3dpw
import pytest
import yaml
from plans import read_dataset, touch
from snakemake.cli import parse_config
from snakemake.utils import update_config

import flowpose
import flowpose.losses
from flowpose.api.poses import plan_poses
from flowpose.api.video_flow import parse_video_flow
from flowpose.settings import EnergySettings, ExtractionSettings
from launching.calm import nest_key
from planning.configuration import Config
from tools import api_reference, generate, rule_graphs, site_files

ROOT = Path(__file__).parents[3]
PATTERNS = (
    "*.md",
    "config/*.md",
    "docs/*/*.md",
    "results/README.md",
    "resources/*/README.md",
    "tests/*/README.md",
)
PAGES = sorted(str(page.relative_to(ROOT)) for pattern in PATTERNS for page in ROOT.glob(pattern))
FOLDERS = "benchmarks|config|docs|envs|flowpose|planning|profiles|tests|tools|training|workflow"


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


@pytest.mark.parametrize("name", PAGES)
def test_named_paths_exist(name):
    for path in re.findall(rf"(?<![\w/.-])(?:{FOLDERS})/[\w/.-]*\w", (ROOT / name).read_text()):
        assert (ROOT / path).exists() or (ROOT / "workflow" / "scripts" / path).exists(), path


def test_the_pages_that_code_and_configs_name_exist():
    configs = "config/*.yaml", "benchmarks/configs/*.yaml"
    for pattern in ("workflow/**/*.py", "workflow/*/*.smk", "workflow/*/*.rst", *configs):
        for file in ROOT.glob(pattern):
            assert set(re.findall(r"docs/[\w/-]+\.md", file.read_text())) <= set(PAGES), file


def test_the_method_names_the_sigmas_of_the_energy():
    named = re.findall(r"\bsigma_\w+", (ROOT / "docs/explanations/method.md").read_text())
    assert set(named) == set(EnergySettings.model_fields)


def test_the_schema_and_the_tables_of_keys_formats_and_metrics_are_those_of_the_code():
    for path, text in generate.make_files().items():
        assert path.read_text() == text, f"{path.name} is out of date: type make docs"


@pytest.mark.slow
@pytest.mark.parametrize("algorithm", rule_graphs.PICTURES)
def test_the_picture_shows_the_real_rules(algorithm):
    assert rule_graphs.PICTURES[algorithm].read_text() == rule_graphs.draw_jobs(algorithm), (
        "type make docs"
    )


@pytest.mark.parametrize("name", PAGES)
def test_a_table_of_numbers_is_written_by_a_command_that_a_comment_names(name):
    page = (ROOT / name).read_text()
    for command in re.findall(r"<!-- (make results-[\w-]+).*? -->.*?<!-- end -->", page, re.DOTALL):
        assert f"\n{command.removeprefix('make ')}:" in (ROOT / "maintainers.mk").read_text()
    for part in re.findall(r"<!-- make (?:results|bench).*?<!-- end -->", page, re.DOTALL):
        assert re.search(r"commit [0-9a-f]{8}</sub>", part), "run the command on a clean commit"
    by_hand = re.sub(r"<!-- make .*?<!-- end -->", "", page, flags=re.DOTALL)
    assert not re.findall(r"^\|.*\| \**\d+\.\d+\** \|.*", by_hand, re.MULTILINE)


def test_the_reference_has_every_public_name_with_its_arguments(caplog):
    page = api_reference.describe_api()
    assert not caplog.text, "a docstring does not fit its function"
    public = {*flowpose.__all__, *(f"losses.{name}" for name in flowpose.losses.__all__)}
    public |= {f"steps.{name}" for name in flowpose.steps.__all__}
    assert public == {name for names in api_reference.SECTIONS.values() for name in names}
    for name in inspect.signature(flowpose.evaluate).parameters:
        assert f"\n* `{name}`: " in page.partition("### `evaluate`")[2].partition("\n#")[0]
    assert page.count("* `clip`: The T frames of one person with") == 1
    assert "* `clip`: As in [`refine_pose`](#refine_pose)." in page


def test_the_site_renders_the_formulas_of_github():
    (extensions,) = yaml.safe_load((ROOT / "mkdocs.yml").read_text())["markdown_extensions"]
    text = "$`X_t`$ costs $5.\n\n```math\na < b\n```"
    page = markdown.markdown(text, extensions=list(extensions), extension_configs=extensions)
    inline, block = re.findall(r"<math.*?</math>", site_files.on_page_content(page))
    assert 'display="inline"' in inline and "<msub><mi>X</mi><mi>t</mi></msub>" in inline
    assert 'display="block"' in block and "<mo>&#x0003C;</mo>" in block


def test_git_has_the_page_of_the_results_and_ignores_what_a_run_writes(tmp_path):
    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    shutil.copy(ROOT / ".gitignore", tmp_path)
    names = [
        "results/README.md",
        "results/table.csv",
        "results/demo/figure.png",
        "results/.cache/a",
    ]
    command = ["git", "check-ignore", *names]
    assert subprocess.check_output(command, cwd=tmp_path, text=True).split() == names[1:]


def list_configs(page):
    """Yield the keys of each example of YAML and of each --config, with their config files."""
    blocks = re.findall(r"```yaml\n(.*?)```", page, re.DOTALL)
    blocks += re.findall(r"\n\n(    \w+:.*\n(?:    .*\n)*)", page)
    for block in blocks:
        yield ["config/h36m.yaml"] * ("{subject}" in block), yaml.safe_load(block)
    page = page.replace("\\\n", "")
    for before, keys in re.findall(r"([^`\n]*)--config (\S+=[^`#\n]+)", page):
        items = [nest_key(item) for item in shlex.split(keys)]
        yield re.findall(r"config/\w+\.yaml", before), parse_config(items)


@pytest.mark.parametrize("name", PAGES)
def test_the_examples_of_configs_are_valid(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("data/h36m/S9/Videos/Walking 1.60457274.mp4")
    touch("clips/jump.mp4", "labels/jump.npz", "my_model.py", "my.py", "my.mp4")
    touch("docs/examples/train_pose/pose_network.py", "results/joint/pose_network.pt")
    mini_3dpw.write_pickle(Path("data/3dpw/sequenceFiles/test/flat_guitar_01.pkl"), {})
    # The examples of this page build on each other. tests/workflow/test_extend.py runs them.
    page = "" if name == "docs/tutorials/extend.md" else (ROOT / name).read_text()
    for files, keys in list_configs(page):
        if "estimator" in keys:
            settings = ExtractionSettings.parse(keys)
            assert plan_poses(settings) and parse_video_flow(settings.flow)
            continue
        values = {}
        for file in files or ([] if Config.names_videos(keys) else ["config/config.yaml"]):
            update_config(values, yaml.safe_load((ROOT / file).read_text()))
        update_config(values, keys)
        assert read_dataset({"dataset": "mine"} | values).comparison.methods
