"""The keys that only the workflow has. tests/unit/test_settings.py tests those of the method."""

import copy
import inspect
import re
from pathlib import Path

import jsonschema
import mini_3dpw
import pytest
import yaml
from plans import read_dataset, touch
from snakemake.utils import update_config

import flowpose
from flowpose.api.settings import parse_flow, parse_part, parse_video
from flowpose.errors import InputError
from flowpose.settings import FrameSettings, PoseSettings, VideoSettings
from planning.configuration import Config

ROOT = Path(__file__).parents[3]
CONFIGS = {
    path.name: path
    for folder in ("config", "benchmarks/configs")
    for path in (ROOT / folder).glob("*.yaml")
}
# These are only added to others.
ADDED_TO = {
    "ablation.yaml": "config.yaml",
    "ablation_paper.yaml": "h36m.yaml",
    "demo_seeds.yaml": "config.yaml",
    "h36m_demo.yaml": "h36m.yaml",
    "h36m_full_size.yaml": "h36m.yaml",
    "h36m_lifter.yaml": "h36m.yaml",
    "h36m_sample_fast.yaml": "h36m_fast.yaml",
    "h36m_windows_exact.yaml": "h36m_windows.yaml",
    "jhmdb_seeds.yaml": "jhmdb.yaml",
    "sintel_paper.yaml": "sintel.yaml",
}
RECORDING = {"file": "recording.npz", "camera": "cam01"}
SEQUENCE = {"video": "video.mp4", "estimators": {"mediapipe": RECORDING}, "truth": RECORDING}


@pytest.fixture
def config():
    return copy.deepcopy({"dataset": "mine", "sequences": {"walk": SEQUENCE}})


def problems(config):
    with pytest.raises(InputError) as error:
        Config.read(config)
    return str(error.value).splitlines()


def load(name):
    values = {}
    for file in filter(None, (ADDED_TO.get(name), name)):
        update_config(values, yaml.safe_load(CONFIGS[file].read_text()))
    return values


@pytest.fixture(scope="module")
def schema():
    content = yaml.safe_load((ROOT / "workflow/schemas/config.schema.yaml").read_text())
    jsonschema.Draft202012Validator.check_schema(content)
    return jsonschema.Draft202012Validator(content)


@pytest.mark.slow
def test_the_schema_takes_a_list_only_in_place_of_a_number_or_a_width(schema):
    assert schema.is_valid({"finetunings": {"a": {"max_steps": [1, None], "limb_width": ["2 px"]}}})
    assert schema.is_valid({"refinements": {"a": {"weights": {"flow": [0, 1]}}}})
    assert not schema.is_valid({"finetunings": {"a": {"loss": ["l1"]}}})
    assert not schema.is_valid({"flows": {"a": {"iterations": [0]}}})


@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(CONFIGS))
def test_configs_of_this_repository_fit_the_model_and_its_schema(
    name, schema, tmp_path, monkeypatch
):
    # The sequences of 3DPW are listed from its labels.
    monkeypatch.chdir(tmp_path)
    mini_3dpw.write_pickle(tmp_path / "data/3dpw/sequenceFiles/test/walk.pkl", {})
    # Those of JHMDB are in a table that `make jhmdb` writes.
    touch("data/wild/JHMDB-study/pullup-1.npz")
    if isinstance(table := load(name).get("sequences"), str):
        names = ["kept", *load(name)["exclude"]]
        touch(table, *(Path(table).with_name(f"{each}.npz") for each in names))
        Path(table).write_text("video\n" + "".join(f"{each}.mp4\n" for each in names))
    assert read_dataset(load(name)).comparison.methods
    schema.validate(load(name))
    with pytest.raises(jsonschema.ValidationError):
        schema.validate(load(name) | {"refinements": {"guided": {"sigma_flow_m": 0}}})


@pytest.mark.parametrize(("name", "epochs"), [("h36m.yaml", 8), ("sintel_paper.yaml", 50)])
def test_the_papers_experiments_have_its_schedule(name, epochs):
    comparison = read_dataset(load(name)).comparison
    flow, finetuning = map(
        comparison.presets.list_settings(comparison.shown).get, ("flow", "finetuning")
    )
    assert (comparison.shown.algorithm, comparison.shown.parts["cycles"]) == ("paper", 2)
    assert (flow["model"], flow["iterations"], flow["inference"]) == ("raft_large", 20, "exact")
    assert (finetuning["mode"], finetuning["epochs"]) == ("exact", epochs)
    assert flow["precision"] == ("tf32" if name == "h36m.yaml" else "float32")
    assert Config.read(load(name)).frames.jpeg == (name == "h36m.yaml")


@pytest.mark.parametrize("name", ["config.yaml", "scenes.yaml"])
def test_the_remedy_for_a_missing_pytorch_works(name):
    values = load(name)
    update_config(values, {"methods": [{"algorithm": "guided", "flow": "dis"}]})
    assert not any(flow.is_network for flow in read_dataset(values).flows.values())


@pytest.mark.parametrize("more", [{}, {"dataset": "mine"}])
def test_a_video_has_the_same_settings_in_any_config_and_in_python_but_for_its_size(more):
    height = {"height": 1.7}
    dataset = read_dataset({"videos": "my.mp4"} | height | more)
    defaults = {
        name: parameter.default
        for function in (flowpose.video_flow, flowpose.video_poses, flowpose.Clip.from_video)
        for name, parameter in inspect.signature(function).parameters.items()
    }
    video = parse_video(**{name: defaults[name] for name in VideoSettings.model_fields} | height)
    found, expected = (
        dataset["my"].select(*VideoSettings.model_fields),
        video.model_dump(mode="json"),
    )
    assert (found["frames"].pop("max_side"), expected["frames"].pop("max_side")) == (640, 320)
    assert found == expected
    flow = parse_flow("flow", defaults["flow"]).model_dump(mode="json")
    refinement = parse_part("refinement", defaults["refinement"], PoseSettings).model_dump()
    parts = dataset.comparison.presets.list_settings(dataset.comparison.shown)
    assert parts == {"flow": flow, "crop_flow": flow, "refinement": refinement}


def test_a_name_changes_no_default(config):
    named, unnamed = Config.read(config), Config.read({"sequences": config["sequences"]})
    assert named.model_dump() | {"dataset": "video"} == unnamed.model_dump()
    assert (named.frames.rate, named.frames.max_side, named.crop) == (30, 640, "person")


@pytest.mark.parametrize("more", [{}, {"dataset": "mine"}])
def test_a_data_set_brings_its_protocol(more):
    h36m, threedpw = (Config.read({name: {}} | more) for name in ("human36m", "threedpw"))
    assert h36m.frames == FrameSettings(first=1, step=5) and not (h36m.crop or h36m.follow)
    assert threedpw.frames == FrameSettings(first=0, rate=30, max_side=320)
    assert (threedpw.crop, threedpw.fps) == ("person", 30)
    assert h36m.exports == threedpw.exports == ["table.csv"]


def test_the_config_given_is_not_changed(config):
    config["methods"] = [{"algorithm": ["guided", "paper"]}]
    config |= {"height": 1.7, "flows": {"raft": {"iterations": 3}}}
    before = copy.deepcopy(config)
    read_dataset(config)
    assert config == before


@pytest.mark.parametrize(
    ("results", "expected"), [("a/../results", "results"), ("/big//results", "/big/results")]
)
def test_results_are_as_snakemake_writes_the_targets_in_them(config, results, expected):
    """Or `snakemake ./results/table.csv` would find no rule for it."""
    assert read_dataset(config | {"results": results}).folder == f"{expected}/mine"


def test_estimates_that_are_not_given_are_made(config):
    dcpose = {"format": "dcpose", "file": "d.json"}
    config["sequences"]["walk"]["estimators"] = {"mediapipe": {"keypoints": dcpose}}
    dataset = read_dataset(config)
    assert dataset["walk"].locate_estimates("mediapipe")["pose"] == {
        "format": "people",
        "file": "results/mine/walk/people.h5",
    }
    assert dataset["walk"].locate_estimates("mediapipe")["keypoints"] == dcpose


def test_truth_and_true_flow_have_default_formats_or_are_absent(config):
    config["sequences"]["walk"]["true_flow"] = {"folder": "flow", "persons": "masks"}
    config["sequences"]["other"] = {"video": "other.mp4"}
    dataset = read_dataset(config)
    assert dataset["walk"].truth["truth"] == RECORDING | {"format": "multiview"}
    files = {"true_flow_folder": "flow", "true_flow_persons": "masks"}
    assert dataset["walk"].true_flow.files == files
    assert dataset["other"].truth["truth"] == {"format": "none"}
    assert not dataset["other"].true_flow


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


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"human36m": {"joints_2d": 32}}, "human36m.joints_2d: unknown key"),
        ({"metrics": ["epe_height_percent"]}, "metrics.0: .*'epe_height_percent'"),
        ({"metrics": ["epe_px", "pose_flow_height_percent"]}, "metrics.1: .*'pose_flow_height"),
    ],
)
def test_an_unknown_key_or_metric_is_named(keys, message):
    with pytest.raises(InputError, match=f"^{message}"):
        Config.read({"dataset": "h36m", "human36m": {}} | keys)


def test_an_excluded_sequence_is_named_for_the_tables(config):
    config["sequences"]["other"] = {"video": "other.mp4"}
    contents = read_dataset(config | {"exclude": ["walk"]}).describe_tables()
    assert (contents["sequences"], list(contents["missing"])) == (["other"], ["walk"])
    with pytest.raises(InputError, match=r"^exclude: .*'wlak'"):
        read_dataset(config | {"exclude": ["wlak"]})


DRIVE = {"gdrive": "1" * 33}


@pytest.mark.parametrize(
    ("downloads", "line"),
    [
        ({"a": {}}, "a: .*url.*sha256"),
        ({"a": DRIVE | {"url": "https://a.org/b.zip"}}, "a: .*url.*sha256"),
        ({"a": {"requirement": "a==1"}}, "a: .*url.*sha256"),
        ({"a": {"file": "a.pth", "sha256": "0" * 64}}, "a: .*url.*sha256"),
        ({"a": {"url": "https://a.org/b/"}}, "a.url: .*'https://a.org/b/'"),
        ({"a": {"url": "file:///a/b"}}, "a.url: .*'file:///a/b'"),
        ({"logs": DRIVE}, "logs: "),
        ({"a/b": DRIVE}, "a/b: "),
    ],
)
def test_a_download_that_cannot_be_fetched_is_refused(config, downloads, line):
    (found,) = problems(config | {"downloads": downloads})
    assert re.match(f"downloads.{line}", found)


@pytest.mark.parametrize(
    ("common", "own", "changes"),
    [
        ({"step": 6}, {"rate": 10}, {"step": None, "rate": 10}),
        ({"rate": 10}, {"step": 2}, {"step": 2, "rate": None}),
        ({"rate": 10}, {"end": "7"}, {"step": None, "rate": 10, "end": 7}),
        ({"max_side": 320}, {"width": 224}, {"width": 224, "max_side": None}),
        ({"width": 224}, {"width": None}, {"max_side": None}),
    ],
)
def test_what_a_sequence_says_comes_first(config, common, own, changes):
    defaults = Config.read(config).frames.model_dump()
    config |= {"frames": common, "height": 1.6, "fps": 3}
    config["sequences"]["walk"] |= {"frames": own, "height": 1.8}
    assert any(line.startswith("height: ") for line in problems(config))
    config["sequences"]["other"] = {"video": "other.mp4"}
    settings = read_dataset(config)["walk"].settings
    assert settings.frames.model_dump() == defaults | changes
    assert (settings.height, settings.fps) == (1.8, 3)


@pytest.mark.parametrize("name", ["a/b", "table.csv"])
def test_datasets_that_cannot_be_folders_are_refused(config, name):
    (line,) = problems(config | {"dataset": name})
    assert line.startswith("dataset: ")


@pytest.mark.parametrize("others", [{"human36m": {}}, {"threedpw": {}}])
def test_only_one_thing_says_what_to_work_on(config, others):
    (other,), sources = others, "videos, sequences, human36m, threedpw"
    (line,) = problems(config | others)
    assert re.match(f"sequences.*{other}: .*{sources}", line)
    del config["sequences"]
    (line,) = problems(config)
    assert re.match(f"config: .*{sources}", line)


def test_a_person_is_refused_in_a_sequence_without_numbered_people(config):
    with pytest.raises(InputError, match=r"^person: .*walk"):
        read_dataset(config | {"person": 2})
    config["sequences"]["own"] = {"video": "own.mp4", "person": 2}
    assert read_dataset(config)["own"].settings.person == 2
    config["sequences"]["walk"]["person"] = 2
    with pytest.raises(InputError, match=r"^person: .*walk"):
        read_dataset(config)


def test_the_ablation_can_be_added_to_the_clips():
    values = load("evidence.yaml")
    update_config(values, yaml.safe_load((ROOT / "config/ablation.yaml").read_text()))
    assert "no-repair" in read_dataset(values).comparison.presets.refinements
