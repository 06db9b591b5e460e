"""One key names the ground truth of many videos, of which only some have it."""

import re
from pathlib import Path

import pytest
from plans import make_settings, read_dataset, touch

from flowpose.errors import InputError
from running.end_of_run import describe_results

TRUTH = {"format": "npz", "file": "labels/{sequence}.npz"}
CONFIG = {"videos": "clips", "truth": TRUTH}


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("clips/a.mp4", "clips/b.mp4", "clips/c.mp4", "labels/a.npz", "labels/c.npz")


def list_files(config, kind="truth"):
    sequences = read_dataset(config).sequences.values()
    return [list(getattr(item, kind).files.values()) for item in sequences]


def test_a_video_without_a_file_has_no_labels_and_the_run_says_so():
    assert list_files(CONFIG) == [["labels/a.npz"], [], ["labels/c.npz"]]
    dataset = read_dataset(CONFIG | {"allow_missing": True})
    assert not dataset.missing
    assert re.search(r"truth: .*\b2\b.*\b3\b.*\bb\b", describe_results(dataset, 0))


def test_a_new_file_changes_only_the_settings_of_its_truth():
    def describe():
        dataset = read_dataset(CONFIG)
        ends = "people", "frames", "estimators/mediapipe", "truth"
        keys = ["tables", *(f"sequences/{name}/{end}" for name in "abc" for end in ends)]
        return {key: make_settings(dataset, key) for key in keys}

    before = describe()
    touch("labels/b.npz")
    assert [key for key, value in describe().items() if value != before[key]] == [
        "sequences/b/truth"
    ]


def test_a_true_flow_needs_all_its_folders_once_it_has_one():
    touch("flow/b/0.flo")
    config = CONFIG | {"true_flow": {"folder": "flow/{sequence}", "persons": "masks/{sequence}"}}
    assert list_files(config, "true_flow") == [[], ["flow/b", "masks/b"], []]
    assert read_dataset(config).list_missing() == ["masks/b"]


def test_a_file_that_all_share_makes_no_video_labelled():
    touch("cameras.npz")
    opencap = {"format": "opencap", "calibration": "cameras.npz", "camera": "{sequence}"}
    assert list_files(CONFIG | {"truth": TRUTH | opencap})[1] == []
    multiview = {"file": "cameras.npz", "camera": "{sequence}"}
    assert read_dataset(CONFIG | {"truth": multiview})["b"].truth["truth"]["camera"] == "b"


def test_a_broken_link_is_reported():
    Path("labels/b.npz").symlink_to("gone.npz")
    dataset = read_dataset(CONFIG)
    assert dataset.list_missing() == ["labels/b.npz"]
    assert dataset.describe_missing("labels/b.npz").startswith("truth.file: labels/b.npz: ")


def test_sequences_adds_keys_to_single_videos():
    own = {"a": {"truth": None}, "b": {"height": 1.7, "truth": TRUTH | {"file": "other.npz"}}}
    config = CONFIG | {"sequences": own}
    assert list_files(config) == [[], ["other.npz"], ["labels/c.npz"]]
    sequences = read_dataset(config).sequences.values()
    assert [item.settings.height for item in sequences] == [None, 1.7, None]
    assert [item.video for item in sequences] == ["clips/a.mp4", "clips/b.mp4", "clips/c.mp4"]


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"truth": TRUTH | {"file": "label/{sequence}.npz"}}, "truth: .*label/a.npz.*labels"),
        ({"truth": TRUTH | {"file": "labels/a.npz"}}, r"truth: .*a.mp4.*b.mp4.*\{sequence\}"),
        ({"truth": TRUTH | {"file": "{name}.npz"}}, r"truth.file: .*'a'.*\{name\}"),
        ({"sequences": {"d": {"height": 1.7}}}, "sequences.d: .*a, b, c"),
        ({"sequences": {"a": 1}}, r"sequences.a: .*\b1\b"),
        ({"sequences": {name: {"truth": None} for name in "abc"}}, "truth: "),
        ({"videos": None, "human36m": {}}, "truth: "),
    ],
)
def test_a_mistake_is_named(keys, message):
    with pytest.raises(InputError, match=f"^{message}"):
        read_dataset(CONFIG | keys)


@pytest.mark.parametrize(
    ("video", "labels"),
    [
        ("jump (1)", "jump (1)"),
        ("jump (1)", "jump _1_"),
        ("-Bob's", "-Bob's"),
        ("Mu\u0308ller", "Mu\u0308ller"),
        ("Mu\u0308ller (2)", "M\xfcller (2)"),
        ("M\xfcller", "Mu\u0308ller"),
    ],
)
def test_files_are_found_by_the_videos_own_name(video, labels):
    touch(f"clips/{video}.mp4", f"labels/{labels}.npz", f"poses/{labels}/pose.npz")
    estimators = {"mediapipe": {"format": "npz", "file": "poses/{sequence}/pose.npz"}}
    dataset = read_dataset(CONFIG | {"videos": f"clips/{video}.mp4", "estimators": estimators})
    (item,) = dataset.sequences.values()
    assert Path(item.truth.files["truth_file"]).samefile(f"labels/{labels}.npz")
    assert not dataset.list_missing()


def test_a_sequence_with_a_name_of_its_own_does_not_get_its_videos_labels():
    touch("labels/second.npz")
    config = {"sequences": {"second": {"video": "clips/a.mp4"}}, "truth": TRUTH}
    assert list_files(config) == [["labels/second.npz"]]


def test_videos_in_subfolders_are_named_but_not_results_or_flows():
    images = [f"clips/{name}/{n}.png" for name in ("stills", "a-flow") for n in range(3)]
    touch("clips/day2/x/later.MP4", "clips/out/d/overlay.mp4", "clips/notes/logo.png", *images)
    Path("clips/notes/loop").symlink_to("..")
    config = {"videos": "clips", "results": "clips/out"}
    dataset = read_dataset(config | {"true_flow": {"folder": "clips/{sequence}-flow"}})
    named = re.findall(r"clips/[\w/.-]+", dataset.describe_labels()[0])
    assert named == ["clips/day2/x/later.MP4", "clips/stills"]
    with pytest.raises(InputError, match=r"clips/day2: .*clips/day2/x/later.MP4"):
        read_dataset({"videos": "clips/day2"})
