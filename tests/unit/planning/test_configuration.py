"""The keys that only the workflow has. tests/unit/test_settings.py tests those of the method."""

import copy
from pathlib import Path

import jsonschema
import mini_3dpw
import pytest
import yaml
from snakemake.utils import update_config

from flowpose.errors import InputError
from flowpose.settings import Settings
from planning.configuration import Config
from planning.dataset import Dataset

ROOT = Path(__file__).parents[3]
# These are only added to others.
ADDED_TO = {
    "ablation.yaml": "config.yaml",
    "ablation_paper.yaml": "h36m.yaml",
    "demo_paper.yaml": "config.yaml",
    "h36m_lifter.yaml": "h36m.yaml",
    "h36m_ours.yaml": "h36m.yaml",
    "sintel_paper.yaml": "sintel.yaml",
}
RECORDING = {"file": "recording.npz", "camera": "cam01"}
SEQUENCE = {"video": "video.mp4", "estimates": RECORDING, "truth": RECORDING}


@pytest.fixture
def config():
    return copy.deepcopy({"dataset": "mine", "sequences": {"walk": SEQUENCE}})


def problems(config):
    with pytest.raises(InputError) as error:
        Config.read(config)
    return str(error.value).splitlines()


def load(name):
    values = {"video": "my.mp4"} if name == "video.yaml" else {}
    for file in filter(None, (ADDED_TO.get(name), name)):
        update_config(values, yaml.safe_load((ROOT / "config" / file).read_text()))
    return values


@pytest.mark.parametrize("name", sorted(path.name for path in ROOT.glob("config/*.yaml")))
def test_configs_of_this_repository_fit_the_model_and_its_schema(name, tmp_path, monkeypatch):
    # The sequences of 3DPW are listed from its labels.
    monkeypatch.chdir(tmp_path)
    mini_3dpw.write_pickle(tmp_path / "data/3dpw/sequenceFiles/test/walk.pkl", {})
    assert Dataset(load(name)).variants
    schema = yaml.safe_load((ROOT / "workflow/schemas/config.schema.yaml").read_text())
    jsonschema.validate(load(name), schema)
    with pytest.raises(jsonschema.ValidationError):
        jsonschema.validate(load(name) | {"pose": {"energy": {"sigma_flow_m": 0}}}, schema)


@pytest.mark.parametrize(("name", "epochs"), [("h36m.yaml", 8), ("sintel_paper.yaml", 50)])
def test_the_papers_experiments_have_its_schedule(name, epochs):
    full = Config.read(load(name))
    assert (full.mode, full.cycles, full.flow.model) == ("paper", 2, "raft_large")
    assert (full.finetuning.epochs, full.flow.iterations) == (epochs, 20)
    assert full.finetuning.mode == "exact"
    assert full.flow.precision == ("tf32" if name == "h36m.yaml" else "exact")


@pytest.mark.parametrize("name", ["config.yaml", "scenes.yaml"])
def test_the_remedy_for_a_missing_pytorch_works(name):
    values = load(name)
    update_config(values, {"mode": "ours", "flow": {"model": "dis"}})
    assert Dataset(values).weight_files() == []


@pytest.mark.parametrize("more", [{}, {"dataset": "mine"}])
def test_a_video_has_the_same_settings_in_any_config_and_in_python(more):
    dataset = Dataset({"video": "my.mp4", "height": 1.7} | more)
    expected = Settings.parse({"preset": "video", "height": 1.7})
    assert dataset.settings("my").model_dump() == expected.model_dump()
    assert dataset.cache == "/cache"


def test_a_data_set_has_the_preset_only_if_it_names_it(config):
    assert Dataset(config).settings("walk").frames.step == 5
    assert Dataset(config | {"preset": "video"}).settings("walk").frames.rate == 30
    assert (
        Dataset({"video": "my.mp4", "preset": "none", "dataset": "a"}).settings("my").crop is None
    )


def test_the_config_given_is_not_changed(config):
    config["ablation"] = {"paper": {"mode": "paper"}}
    config |= {"height": 1.7, "flow": {"iterations": 3}}
    before = copy.deepcopy(config)
    Dataset(config)
    assert config == before


@pytest.mark.parametrize(
    ("results", "expected"), [("a/../results", "results"), ("/big//results", "/big/results")]
)
def test_results_are_as_snakemake_writes_the_targets_in_them(config, results, expected):
    """Or `snakemake ./results/table.csv` would find no rule for it."""
    assert Dataset(config | {"results": results}).folder == f"{expected}/mine"


def test_estimates_that_are_not_given_are_made(config):
    dcpose = {"format": "dcpose", "file": "d.json"}
    config["sequences"]["walk"]["estimates"] = {"keypoints": dcpose}
    dataset = Dataset(config)
    assert dataset.source("walk", "pose") == {
        "format": "people",
        "file": "results/mine/walk/people.h5",
    }
    assert dataset.source("walk", "keypoints") == dcpose


def test_truth_and_true_flow_have_default_formats_or_are_absent(config):
    config["sequences"]["walk"]["true_flow"] = {"folder": "flow", "persons": "masks"}
    config["sequences"]["other"] = {"video": "other.mp4"}
    dataset = Dataset(config)
    assert dataset.source("walk", "truth") == RECORDING | {"format": "multiview"}
    files = {"true_flow_folder": "flow", "true_flow_persons": "masks"}
    assert dataset.sequence("walk").source_files("true_flow") == files
    assert dataset.source("other", "truth") == {"format": "none"}
    assert dataset.source("other", "true_flow") is None


def test_all_errors_of_sequences_are_named(config):
    config["sequences"] = {
        1: {"video": "a.mp4"},
        "a/b": {"video": "a.mp4"},
        "run": {"height": 1.7},
        "walk": {"vidoe": 1, "height": 172, "true_flow": {"mask": "masks"}},
    }
    assert [line.partition(": ")[0].removeprefix("sequences.") for line in problems(config)] == [
        *(
            "1",
            "a/b",
            "run.video",
            "walk.height",
            "walk.true_flow.folder",
            "walk.true_flow.mask",
        ),
        "walk.video",
        "walk.vidoe",
    ]


def test_keys_of_sequences_without_effect_in_paper_mode_are_refused(config):
    config["mode"] = "paper"
    config["sequences"]["walk"]["height"] = 1.7
    assert problems(config) == ["sequences.walk.height: no effect in mode: paper"]


DRIVE = {"gdrive": "1" * 33}


@pytest.mark.parametrize(
    ("downloads", "line"),
    [
        ({"a": {}}, "a: expected url, with or without sha256; or "),
        ({"a": DRIVE | {"url": "https://a.org/b.zip"}}, "a: expected url, with"),
        ({"a": {"requirement": "a==1"}}, "a: expected url, with"),
        ({"a": {"file": "a.pth", "sha256": "0" * 64}}, "a: expected url, with"),
        ({"a": {"url": "https://a.org/b/"}}, "a.url: expected the http or https URL of a file"),
        ({"a": {"url": "file:///a/b"}}, "a.url: expected the http"),
        ({"logs": DRIVE}, "logs: expected a name"),
        ({"a/b": DRIVE}, "a/b: expected a name"),
    ],
)
def test_a_download_that_cannot_be_fetched_is_refused(config, downloads, line):
    (found,) = problems(config | {"downloads": downloads})
    assert found.startswith(f"downloads.{line}")


@pytest.mark.parametrize(
    ("common", "own", "changes"),
    [
        ({"step": 6}, {"rate": 10}, {"step": None, "rate": 10}),
        ({"rate": 10}, {"step": 2}, {"step": 2}),
        ({"rate": 10}, {"end": "7"}, {"step": None, "rate": 10, "end": 7}),
        ({"max_side": 320}, {"width": 224}, {"width": 224}),
        ({"width": 224}, {"width": None}, {}),
    ],
)
def test_what_a_sequence_says_comes_first(config, common, own, changes):
    defaults = Config.read(config).frames.model_dump()
    config |= {"frames": common, "height": 1.6, "fps": 3}
    config["sequences"]["walk"] |= {"frames": own, "height": 1.8}
    assert "height: no effect, as every sequence sets its own" in problems(config)
    config["sequences"]["other"] = {"video": "other.mp4"}
    settings = Dataset(config).settings("walk")
    assert settings.frames.model_dump() == defaults | changes
    assert (settings.height, settings.fps) == (1.8, 3)


@pytest.mark.parametrize("name", ["a/b", "table.csv"])
def test_datasets_that_cannot_be_folders_are_refused(config, name):
    (line,) = problems(config | {"dataset": name})
    assert line.startswith("dataset: ")


@pytest.mark.parametrize("others", [{"human36m": {}}, {"video": "a.mp4"}])
def test_only_one_thing_says_what_to_work_on(config, others):
    (other,), sources = others, "video, videos, sequences, human36m, threedpw"
    both = "sequences and human36m" if other == "human36m" else f"{other} and sequences"
    assert problems(config | others) == [f"{both}: only one of {sources} may be set"]
    del config["sequences"]
    (line,) = problems(config)
    assert line.startswith(f"config: one of {sources} must be set")


def test_a_person_is_refused_where_no_sequence_has_numbered_people(config):
    with pytest.raises(InputError, match=r"^person: no effect"):
        Config.read(config | {"person": 2})
    config["sequences"]["own"] = {"video": "own.mp4"}
    assert Config.read(config | {"person": 2}).person == 2
    config["sequences"]["walk"]["person"] = 2
    with pytest.raises(InputError, match=r"^sequences.walk.person: no effect"):
        Config.read(config)


def test_the_ablation_can_be_added_to_the_clips():
    values = load("evidence.yaml")
    update_config(values, yaml.safe_load((ROOT / "config/ablation.yaml").read_text()))
    assert "ablation/mode-paper" in Dataset(values).variants
