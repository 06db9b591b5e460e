"""What `flowpose study` writes, refuses and passes on. tests/workflow/test_installed.py runs it."""

import os
import re
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest
import yaml
from plans import read_dataset, touch
from snakemake.cli import parse_config

from flowpose.__main__ import main as flowpose_main
from flowpose.errors import InputError
from flowpose.home import HOME
from launching.calm import nest_key
from launching.config_text import set_keys
from launching.study import EXPERIMENTS, main
from planning.configuration import Config

CONFIG = Path("config/config.yaml")


@pytest.fixture
def study(tmp_path, monkeypatch):
    """Calls the command in a folder with two videos, and returns the arguments for Snakemake."""
    monkeypatch.chdir(tmp_path)
    touch("clips/jump.mp4", "clips/walk.mp4", "labels/walk.npz", "labels/walk.json", "other/a.mp4")
    started = []
    monkeypatch.setattr(os, "execve", lambda _, arguments, __: started.append(arguments))

    def study(*arguments):
        main(list(arguments))
        return " ".join(started.pop()).partition(" snakemake ")[2]

    return study


def read_config(folder="."):
    return yaml.safe_load((folder / CONFIG).read_text())


def read_files():
    return {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}


@pytest.mark.slow
def test_the_first_call_writes_a_project_that_can_be_moved(study):
    before = read_files()
    command = study("clips", "--truth", "labels/{sequence}.npz")
    assert command == "all table --forcerun table --cores all --logger progress"
    written = {path: text for path, text in read_files().items() if path not in before}
    profiles = {path.relative_to(HOME) for path in HOME.glob("profiles/*/*") if path.is_file()}
    assert written.keys() == {Path("Snakefile"), CONFIG, *profiles}
    assert not [text for text in written.values() if str(HOME).encode() in text]
    assert os.access("profiles/generic/submit.py", os.X_OK)
    dataset = read_dataset(read_config())
    rows = [
        (row.algorithm, row.parts.get("finetuning"), row.parts.get("cycles"))
        for row in dataset.comparison.methods
    ]
    assert rows == [
        *(("initial", None, None), ("filter", None, None), ("paper", "fast", 1)),
        *(("paper", "fast", 2), ("paper", "no-steps", 2), ("guided", None, None)),
        ("drawn", None, None),
    ]
    assert [item.has_labels("truth") for item in dataset.sequences.values()] == [False, True]
    assert dataset["walk"].settings.frames.rate == 10


def test_a_later_call_refuses_a_file_as_config_but_takes_a_key_that_names_one(study):
    study("clips")
    with pytest.raises(InputError, match=r"type --configfile 'my keys\.json'"):
        study("--config", "my keys.json")
    assert "--config note=see.yaml" in study("--config", "note=see.yaml")


def test_keys_are_written_at_first_and_later_hold_for_one_run(study):
    Path("mine.yaml").write_text("frames: {step: 3, count: 9}\nheight: 1.7\n")
    options = "--configfile", "mine.yaml", "--config", "frames={count: 5}", "note=a: b: c"
    assert "config" not in study("--truth", "labels/{sequence}.json", "clips", *options, "-n")
    config = read_config()
    assert config["frames"] == {"max_side": 640, "step": 3, "count": 5}
    assert (config["height"], config["note"], config["truth"]["format"]) == (1.7, "a: b: c", "coco")
    assert "# A folder of videos" in CONFIG.read_text()
    before = read_files()
    command = study("./clips/", "--configfile", "mine.yaml", "--config", "fps=50", "--dry-run")
    assert f"--dry-run --configfile {Path.cwd()}/mine.yaml --config fps=50" in command
    assert "--logger" not in command
    assert "--forcerun" not in command and read_files() == before


@pytest.mark.parametrize("option", ["-c2", "--cores=2", "-j 9", "--profile profiles/slurm"])
def test_the_users_cores_and_profile_rule(study, option):
    assert (
        study("clips", *option.split()) == f"all table --forcerun table {option} --logger progress"
    )


def test_a_config_that_names_videos_is_the_whole_study(study):
    Path("mine.yaml").write_text(text := "# Mine.\ndataset: mine\nvideos: clips\n")
    study("--configfile", "mine.yaml")
    assert CONFIG.read_text() == text


@pytest.mark.parametrize(
    ("text", "is_whole"),
    [
        ("videos: clips", True),
        ("sequences: my.csv", True),
        ("sequences: {a: {video: a.mp4}}", True),
        ("{dataset: mine, human36m: {}}", True),
        ("sequences: {walk: {height: 1.7}}", False),
        ("human36m: {subjects: [S9]}", False),
        ("{dataset: trial, videos: null}", False),
    ],
)
def test_only_a_file_with_videos_of_its_own_replaces_the_config(text, is_whole):
    assert Config.is_whole(yaml.safe_load(text)) == is_whole


def test_a_replacing_file_keeps_the_labels_of_the_command_line(study):
    arguments = "--configfile", "mine.yaml", "--truth", "labels/{sequence}.npz"
    Path("mine.yaml").write_text("videos: clips\nheight: 1.7\n")
    study(*arguments)
    Path("mine.yaml").write_text("videos: clips\n")
    passed = Path(study(*arguments).partition("--configfile ")[2].split()[0])
    assert yaml.safe_load(passed.read_text()) | {"height": 1.7} == read_config()
    assert "height" not in passed.read_text()


@pytest.mark.slow
def test_a_deleted_key_no_longer_acts_and_another_file_overlays(study):
    def list_planned(file):
        command = [sys.executable, "-m", "snakemake", "-n", "table", "--configfile", file]
        text = subprocess.check_output(command, stderr=subprocess.STDOUT, text=True)
        return sorted(set(re.findall(r"results/(\w+/\w+)/frames.h5", text)))

    text = "methods: [{algorithm: filter}]\nsequences:\n  a: {video: clips/jump.mp4}\n"
    Path("mine.yaml").write_text(f"dataset: mine\n{text}  b: {{video: clips/walk.mp4}}\n")
    study("--configfile", "mine.yaml")
    Path("mine.yaml").write_text(text)
    assert list_planned("mine.yaml") == ["video/a"]
    Path("other.yaml").write_text("sequences: {a: {height: 1.7}}")
    assert list_planned("other.yaml") == ["mine/a", "mine/b"]


def test_json_may_have_tabs(study):
    Path("my.json").write_text('{\n\t"dataset": "x",\n\t"videos": "clips"\n}')
    study("--configfile", "my.json", "--config", "height=1.7")
    assert read_config() == {"dataset": "x", "videos": "clips", "height": 1.7}


@pytest.mark.slow
def test_snakemake_in_a_studys_folder_explains_another_encoding(study):
    study("clips")
    CONFIG.write_bytes("videos: clips\n# Größe".encode("cp1252"))
    command = [sys.executable, "-m", "snakemake", "--dry-run"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert re.search(r"config.yaml, line 2: .*UTF-8", done.stderr), done.stderr
    assert done.returncode and "Error" not in done.stderr


def test_the_demo_has_a_folder_of_its_own(study):
    touch("Snakefile")
    study("--demo", "--config", "device=cpu")
    assert read_config("flowpose-demo") == read_config(HOME) | {"device": "cpu"}
    assert study("--demo") and not CONFIG.exists()


@pytest.mark.parametrize("name", EXPERIMENTS)
def test_an_experiment_is_set_up_by_its_name(study, name):
    study(name)
    last = yaml.safe_load((HOME / f"config/{EXPERIMENTS[name][-1]}.yaml").read_text())
    assert read_config()["methods"] == last["methods"] and study(name)


@pytest.mark.parametrize(
    ("existing", "arguments", "message"),
    [
        (None, "", "flowpose study clips"),
        (None, "clip", r"clip: .*did you mean clips"),
        (None, "clips/jump.mp4 clips/walk.mp4", "walk.mp4: .*one folder"),
        (None, "clips --truth lables/{sequence}.npz", "truth: .*did you mean labels"),
        (None, "clips --config frmes=3", "frmes: .*frames"),
        (None, "--config fps=3 clips", "clips: .*before --config"),
        (None, "clips --config my.yaml", "type --configfile my.yaml"),
        ("lr=1.yaml", "clips --config lr=1.yaml", "type --configfile lr=1.yaml"),
        (None, "clips --configfile fps=3", "type --config fps=3"),
        (None, "clips --configfile no.yaml", "no.yaml: no such file"),
        (None, "clips --directory other", "--directory"),
        (None, "clips --demo", "--demo"),
        ("h36m/a.mp4", "h36m", r"\./h36m"),
        ("Snakefile", "clips", "Snakefile: .*another"),
        ("workflow/Snakefile", "clips", "workflow/Snakefile: .*another"),
        ("config/config.yaml", "clips", "config.yaml: .*--configfile"),
        ("profiles/default/config.yaml", "clips", "profiles/default"),
        ("results/table.csv", "clips", "results/table.csv: .*replace"),
    ],
)
def test_a_refused_call_writes_nothing(study, existing, arguments, message):
    touch(*filter(None, [existing]))
    before = read_files()
    with pytest.raises(InputError, match=message):
        study(*arguments.split())
    assert read_files() == before


def test_a_users_cluster_profile_stays(study):
    touch("profiles/slurm/partitions.yaml")
    study("clips")
    assert Path("profiles/slurm/partitions.yaml").read_text() == ""


@pytest.mark.parametrize(
    ("arguments", "key"),
    [("other", "videos"), ("clips --truth labels/walk.npz", "truth"), ("h36m", "dataset")],
)
def test_another_study_is_refused_with_the_key_to_edit(study, arguments, key):
    study("clips")
    with pytest.raises(InputError, match=f"key {key} in config/config.yaml"):
        study(*arguments.split())


@pytest.mark.parametrize(
    "text",
    [
        "a:\n  x: 1\n  y:\n    - 2\n\n# Kept.\nb: 2  # kept\n",
        "# Kept.\nb: 2\na: {x: 1, y: [2]}",
        "a:\n  y: [2]\n  x: >-\n    one\n    two\n# Kept.\nb: 2\n",
        '{"a": {"x": 1, "y": [2]}, "b": 2}',
        "a: {x: &one 2, y: [2]}\nb: *one\n",
    ],
    ids=["blocks", "braces", "folded text", "JSON", "an alias"],
)
def test_keys_are_merged_into_any_style_of_yaml(text):
    result = set_keys(text, {"a": {"x": "no"}, "c": "#1"})
    assert yaml.safe_load(result) == {"a": {"x": "no", "y": [2]}, "b": 2, "c": "#1"}
    assert result.lower().count("# kept") == text.lower().count("# kept")


def test_without_the_extra_the_command_names_it(monkeypatch, capsys):
    monkeypatch.setattr(os, "environ", dict(os.environ))
    monkeypatch.setitem(sys.modules, "snakemake", None)
    monkeypatch.setattr(sys, "argv", ["flowpose", "study", "clips"])
    monkeypatch.setattr("flowpose.__main__.signal.signal", lambda *_: None)
    monkeypatch.setattr("flowpose.__main__.logging", Mock())
    with pytest.raises(SystemExit, match="2"):
        flowpose_main()
    assert 'pip install "flowpose[workflow]"' in capsys.readouterr().err


def write_multiview(name, *cameras):
    np.savez(f"labels/{name}.npz", joints_world_mm=np.ones((3, 14, 3)), cameras=cameras)


def test_the_format_of_the_labels_follows_from_their_content(study):
    write_multiview("walk", "front")
    write_multiview("jump", "side")
    np.savez("labels/calibration.npz", K=np.eye(3))
    study("clips", "--truth", "labels/{sequence}.npz")
    assert read_config()["truth"] == {"format": "multiview", "file": "labels/{sequence}.npz"}


@pytest.mark.parametrize(
    ("suffix", "name", "keys"),
    [
        ("npz", "multiview", {"camera": "front"}),
        ("json", "opencap", {"calibration": "cameras.npz", "camera": "front"}),
        ("pkl", "3dpw", {"person_id": 0}),
    ],
)
def test_labels_that_need_a_further_key_are_refused_with_that_key(study, suffix, name, keys):
    write_multiview("walk", "front", "side")
    Path("labels/walk.json").write_text('{"time": [], "bodies": {}}')
    touch("labels/walk.pkl")
    arguments = "clips", "--truth", (file := f"labels/{{sequence}}.{suffix}")
    with pytest.raises(InputError, match=f"format {name}") as error:
        study(*arguments)
    assert re.findall(r"truth\.(\w+)=", str(error.value)) == list(keys) and not CONFIG.exists()
    study(*arguments, "--config", *(f"truth.{key}={value}" for key, value in keys.items()))
    assert read_config()["truth"] == {"format": name, "file": file, **keys}


def test_labels_of_two_formats_are_refused(study):
    write_multiview("walk", "front")
    np.savez("labels/jump.npz", joints=["neck"])
    with pytest.raises(InputError, match="several formats: multiview, npz"):
        study("clips", "--truth", "labels/{sequence}.npz")


def test_a_dotted_key_works_in_the_first_call_and_in_later_ones(study):
    items = (
        "frames.count=3",
        "frames.start=1:30",
        "custom.a.b=x/{sequence}, y: z",
        "custom.c=[1, a]",
    )
    study("clips", "--config", *items)
    config = read_config()
    assert config["frames"] == {"rate": 10, "max_side": 640, "count": 3, "start": 90}
    assert config["custom"] == {"a": {"b": "x/{sequence}, y: z"}, "c": [1, "a"]}
    passed = parse_config(list(map(nest_key, items)))
    assert passed["frames"] == {"count": "3", "start": "90"}
    assert passed["custom"] == {"a": config["custom"]["a"], "c": ["1", "a"]}
    assert "--config frames={count: 4}" in study("--config", "frames.count=4")


@pytest.mark.parametrize("item", ["frames.=3", ".count=3", "1a=2", "frames.count=1:30"])
def test_a_wrong_item_of_a_later_call_gets_one_line(study, item):
    study("clips")
    with pytest.raises(SystemExit, match=r"^--config [^\n]*$"):
        study("--config", item)
