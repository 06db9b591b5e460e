import copy
from pathlib import Path

import pytest
import yaml
from snakemake.utils import update_config

from flowpose.errors import InputError
from planning.configuration import complete

FOLDER = Path(__file__).parents[3] / "config"
# These are only added to others. See test_ablation.py for the first.
ADDITIONS = ("ablation.yaml", "h36m_lifter.yaml", "h36m_ours.yaml", "sintel_paper.yaml")
CONFIGS = [path for path in sorted(FOLDER.glob("*.yaml")) if path.name not in ADDITIONS]
RECORDING = {"file": "recording.npz", "camera": "cam01"}
SEQUENCE = {"video": "video.mp4", "estimates": RECORDING, "truth": RECORDING}


@pytest.fixture
def config():
    """As little as a config may say."""
    return copy.deepcopy(
        {"dataset": "mine", "sequences": {"walk": SEQUENCE}, "flow": {"weights": "raft.pth"}}
    )


def problems(config):
    with pytest.raises(InputError) as error:
        complete(config)
    return str(error.value).splitlines()


@pytest.mark.parametrize("path", CONFIGS, ids=lambda path: path.name)
def test_configs_of_this_repository_are_right(path):
    config = yaml.safe_load(path.read_text())
    named = {"video": "my.mp4"} if path.name == "video.yaml" else {}
    assert complete(config | named)["dataset"] == config["dataset"]


def test_the_papers_settings_for_sintel_are_an_addition():
    config = {}
    for name in ("sintel.yaml", "sintel_paper.yaml"):
        update_config(config, yaml.safe_load((FOLDER / name).read_text()))
    full = complete(config)
    assert full["cycles"] == 2 and full["flow"]["passes"] == 50
    for scene in ("alley_2", "bamboo_2", "cave_2", "cave_4"):
        estimates = full["sequences"][scene]["estimates"]
        assert [estimates[part]["format"] for part in ("pose", "keypoints")] == ["none", "people"]


@pytest.mark.parametrize("name", ["h36m.yaml", "demo_paper.yaml"])
def test_the_papers_experiments_have_its_schedule(name):
    full = complete(yaml.safe_load((FOLDER / name).read_text()))
    assert (full["mode"], full["cycles"], full["flow"]["model"]) == ("paper", 2, "raft_large")
    assert (full["flow"]["passes"], full["flow"]["updates"]) == (8, 20)


def test_only_raft_needs_weights(config):
    assert complete(config | {"flow": {"model": "dis", "adaptation": "fuse"}})
    assert problems(config | {"flow": {}}) == ["flow.weights: this key must be set"]


def test_paper_mode_has_the_papers_settings(config):
    full = complete(config | {"mode": "paper"})
    weights = {"prior": 400, "temporal": 300, "bones": 10000, "camera": 0.1, "flow": 0.01}
    assert full["paper"]["weights"] == weights | {"keypoints": 0.01}
    assert (full["cycles"], full["flow"]["passes"]) == (2, 8)


def test_what_is_set_stays_and_the_rest_of_its_section_is_filled_in(config):
    config |= {"mode": "paper", "paper": {"weights": {"flow": 3}}}
    config["frames"] = {"count": 9}
    full = complete(config)
    weights = full["paper"]["weights"]
    assert (weights["flow"], weights["prior"]) == (3, 400)
    assert (full["frames"]["count"], full["frames"]["step"]) == (9, 5)
    assert complete(full) == full


def test_settings_of_paper_mode_are_refused_without_it(config):
    config["paper"] = {"steps": 9}
    assert problems(config) == ["paper: has no effect without mode: paper"]


def test_the_config_given_is_not_changed(config):
    before = copy.deepcopy(config)
    complete(config)
    assert config == before


def test_a_path_may_begin_with_the_home_folder(config):
    config["results"] = config["sequences"]["walk"]["video"] = "~/walk"
    full = complete(config)
    assert full["results"] == full["sequences"]["walk"]["video"] == str(Path.home() / "walk")


@pytest.mark.parametrize("results", ["a/../results", "/big//results"])
def test_results_are_as_snakemake_writes_the_targets_in_them(config, results):
    """Or `snakemake ./results/table.csv` would find no rule for it."""
    full = complete(
        copy.deepcopy(config) | {"results": results, "sequences": {"walk": {"video": "w"}}}
    )
    expected = {"/big//results": "/big/results"}.get(results, "results")
    assert full["results"] == expected
    made = full["sequences"]["walk"]["estimates"]["pose"]["file"]
    assert made == f"{expected}/mine/walk/people.h5"


def test_an_unknown_key_is_named_with_those_allowed(config):
    config["sequences"]["walk"]["vidoe"] = 1
    (line,) = problems(config)
    assert line.startswith("sequences.walk.vidoe: unknown key; allowed: ")


def test_every_missing_key_is_named_once(config):
    config |= {"sequences": {"walk": {"truth": RECORDING}}, "flow": {}}
    assert problems(config) == [
        "flow.weights: this key must be set",
        "sequences.walk.video: this key must be set",
    ]


def with_estimates(config, **estimates):
    config["sequences"]["walk"] = SEQUENCE | {"estimates": estimates}
    return config


MEDIAPIPE = RECORDING | {"format": "mediapipe"}
METRO, DCPOSE = {"format": "metro", "file": "m.npz"}, {"format": "dcpose", "file": "d.json"}


@pytest.mark.parametrize(
    ("short", "pose", "keypoints"),
    [
        (RECORDING, MEDIAPIPE, MEDIAPIPE),
        (METRO | {"keypoints": "d.json"}, METRO, DCPOSE),
        (
            {"pose": MEDIAPIPE, "keypoints": {"format": "openpose", "folder": "json"}},
            MEDIAPIPE,
            {"format": "openpose", "folder": "json"},
        ),
    ],
)
def test_estimates_are_of_a_pose_and_of_keypoints(config, short, pose, keypoints):
    full = complete(with_estimates(config, **short))
    assert full["sequences"]["walk"]["estimates"] == {"pose": pose, "keypoints": keypoints}
    assert complete(full) == full


def test_estimates_that_are_not_given_are_made(config):
    config["sequences"]["walk"] = {"video": "video.mp4"}
    made = {"format": "people", "file": "elsewhere/mine/walk/people.h5", "person": "largest"}
    full = complete(config | {"results": "elsewhere"})
    assert full["sequences"]["walk"]["estimates"] == {"pose": made, "keypoints": made}
    assert complete(full) == full


def test_the_part_that_is_not_given_is_made(config):
    full = complete(with_estimates(config, keypoints=DCPOSE))
    made = {"format": "people", "file": "results/mine/walk/people.h5", "person": "largest"}
    assert full["sequences"]["walk"]["estimates"] == {"pose": made, "keypoints": DCPOSE}


def test_the_person_is_that_of_the_sequence(config):
    people = {"format": "people", "file": "people.h5"}
    config = with_estimates(config, **people) | {"person": "3"}
    config["sequences"]["other"] = config["sequences"]["walk"] | {"person": 2}
    sequences = complete(config)["sequences"]
    for name, person in (("walk", 3), ("other", 2)):
        part = people | {"person": person}
        assert sequences[name]["estimates"] == {"pose": part, "keypoints": part}
    (line,) = problems(config | {"person": "smallest"})
    assert line.startswith("person: 'smallest'") and "largest, or a number from 1" in line


@pytest.mark.parametrize(
    ("estimates", "lines"),
    [
        (METRO, ["keypoints: this key must be set"]),
        (RECORDING | {"folder": "json"}, ["folder: unknown key; allowed: format, file, camera"]),
        (
            {"pose": {"file": "m.npz"}, "keypoints": {"format": "openpose", "file": "a.json"}},
            [
                "keypoints.folder: this key must be set",
                "keypoints.file: unknown key; allowed: format, folder",
                "pose.format: this key must be set",
            ],
        ),
        (
            {"pose": DCPOSE, "keypoints": METRO},
            [
                "keypoints.format: 'metro' is not one of ['mediapipe', 'dcpose', 'openpose', ",
                "pose.format: 'dcpose' is not one of ['mediapipe', 'metro', 'people'",
            ],
        ),
    ],
)
def test_a_format_wants_its_own_keys_and_no_others(config, estimates, lines):
    messages = problems(with_estimates(config, **estimates))
    assert len(messages) == len(lines)
    for line, expected in zip(sorted(messages), sorted(lines), strict=True):
        assert line.startswith(f"sequences.walk.estimates.{expected}")


def test_truth_may_be_none(config):
    assert complete(config)["sequences"]["walk"]["truth"] == RECORDING | {"format": "multiview"}
    del config["sequences"]["walk"]["truth"]
    assert complete(config)["sequences"]["walk"]["truth"] == {"format": "none"}


def test_a_true_flow_takes_a_folder_and_perhaps_masks(config):
    walk = config["sequences"]["walk"]
    assert "true_flow" not in complete(config)["sequences"]["walk"]
    for given in ({"folder": "flow"}, {"folder": "flow", "persons": "masks"}):
        walk["true_flow"] = given
        full = complete(config)["sequences"]["walk"]["true_flow"]
        assert full == given | {"format": "files"}
    walk["true_flow"] = {"persons": "masks", "mask": "masks"}
    assert sorted(problems(config)) == [
        "sequences.walk.true_flow.folder: this key must be set",
        "sequences.walk.true_flow.mask: unknown key; allowed: format, folder, persons, occlusions",
    ]


def test_only_raft_can_be_finetuned(config):
    config["flow"]["model"] = "dis"
    (line,) = problems(config)
    assert line.startswith("flow.adaptation: only RAFT can be finetuned")
    config["flow"]["adaptation"] = "fuse"
    assert complete(config)["flow"]["model"] == "dis"
    assert problems(config | {"mode": "paper"}) == ["flow.model: must be RAFT's with mode: paper"]


@pytest.mark.parametrize(
    ("section", "key", "value", "allowed"),
    [
        ("frames", "step", 0, "a whole number from 1, or null"),
        ("frames", "step", 6.0, "a whole number from 1, or null"),
        ("flow", "model", "raft", "raft_large, raft_small or dis"),
        ("pose", "smooth", "median", "gaussian, savitzky_golay or null"),
        ("paper", "learning_rate", float("nan"), "a number above 0"),
        ("paper", "learning_rate", float("inf"), "a number above 0"),
    ],
)
def test_a_value_that_is_not_allowed_is_named_with_what_is(config, section, key, value, allowed):
    config["mode"] = "paper"
    config.setdefault(section, {})[key] = value
    (line,) = problems(config)
    assert line.startswith(f"{section}.{key}: {value!r} is ")
    assert line.endswith(f"; allowed: {allowed}")


DRIVE = {"gdrive": "1" * 33}


@pytest.mark.parametrize(
    "download",
    [
        {},
        DRIVE | {"url": "https://a.org/b.zip"},
        {"requirement": "a==1"},
        {"file": "a.pth", "sha256": "0" * 64},
    ],
)
def test_a_download_from_no_place_or_two_is_refused_with_what_is_possible(config, download):
    (line,) = problems(config | {"downloads": {"a": download}})
    assert line.startswith(f"downloads.a: {download!r} is not valid")
    assert line.endswith(
        "allowed: url, with or without sha256; or requirement and sha256; or gdrive; "
        "or file and sha256 with url, requirement or both"
    )


@pytest.mark.parametrize("url", ["https://a.org/b/", "file:///a/b"])
def test_an_address_that_cannot_be_fetched_is_refused(config, url):
    (line,) = problems(config | {"downloads": {"a": {"url": url}}})
    assert line.startswith(f"downloads.a.url: {url!r} does not match")


@pytest.mark.parametrize("name", ["logs", "a/b"])
def test_names_that_downloads_cannot_have_are_refused(config, name):
    (line,) = problems(config | {"downloads": {name: DRIVE}})
    assert line.startswith(f"downloads.{name}: {name!r} ")


def test_a_boolean_of_the_command_line_is_one(config):
    assert complete(config | {"allow_missing": "false"})["allow_missing"] is False


@pytest.mark.parametrize("crop", [[1, 2, 3], [1, 2, 0, 4], "people"])
def test_a_crop_is_four_whole_numbers_or_a_person(config, crop):
    config["sequences"]["walk"]["crop"] = crop
    (line,) = problems(config)
    assert line.startswith("sequences.walk.crop")


@pytest.mark.parametrize(
    ("given", "crop"),
    [
        # As the command line gives them.
        (["0", "0", "10", "20"], [0, 0, 10, 20]),
        ("null", None),
        ("person", "person"),
    ],
)
def test_a_crop_that_is_right_is_kept(config, given, crop):
    config["sequences"]["walk"]["crop"] = given
    assert complete(config)["sequences"]["walk"]["crop"] == crop
    assert complete(config | {"crop": given})["crop"] == crop


@pytest.mark.parametrize(
    ("key", "value", "allowed"),
    [
        *(
            ("focal_length", value, "in px of the video, such as 1500 px; in mm")
            for value in (1500, "1500", "26 cm", "-3 mm", "0.0 mm", "1e3 px", "px")
        ),
        *(("height", value, "in m, from 0.4 to 2.6") for value in (0.3, 172, "1.7 m", True)),
    ],
)
def test_a_focal_length_or_height_that_is_not_allowed_is_named_with_what_is(
    config, key, value, allowed
):
    (line,) = problems(config | {key: value})
    assert line.startswith(f"{key}: {value!r} ") and allowed in line and line.endswith("or null")
    config["sequences"]["walk"][key] = value
    (line,) = problems(config)
    assert line.startswith(f"sequences.walk.{key}: {value!r} ") and allowed in line


@pytest.mark.parametrize("intrinsics", [[1500, 960, 540], [0, 1500, 960, 540], "1500 px"])
def test_intrinsics_are_four_numbers_above_zero(config, intrinsics):
    assert complete(config | {"intrinsics": "[9, 9, 4.5, 4]"})["intrinsics"] == [9, 9, 4.5, 4]
    (line,) = problems(config | {"intrinsics": intrinsics})
    assert line.startswith("intrinsics")


@pytest.mark.parametrize("focal_length", ["1500 px", "26mm", "4.25 mm"])
def test_a_focal_length_and_a_height_are_those_of_all_sequences_or_of_one(config, focal_length):
    own = {"focal_length": focal_length, "height": 1.8}
    full = complete(config | own)
    assert {key: full[key] for key in own} == own
    config["sequences"]["walk"] |= own
    full = complete(config)
    assert {key: full["sequences"]["walk"][key] for key in own} == own
    assert [full[key] for key in own] == [None, None]


@pytest.mark.parametrize(
    ("common", "own", "changes"),
    [
        ({"step": 6}, {"rate": 10}, {"step": None, "rate": 10}),
        ({"rate": 10}, {"step": 2}, {"step": 2}),
        (
            {"rate": 10},
            {"start": 2.5, "end": "7"},
            {"step": None, "rate": 10, "start": 2.5, "end": 7},
        ),
        ({"max_side": 320}, {"width": 224}, {"width": 224}),
        ({"width": 224}, {"width": None}, {}),
    ],
)
def test_what_a_sequence_says_of_its_frames_comes_first(config, common, own, changes):
    defaults = complete(config)["frames"]
    config["frames"] = common
    config["sequences"]["walk"]["frames"] = own
    full = complete(config)
    assert full["sequences"]["walk"]["frames"] == defaults | changes
    assert complete(full) == full


@pytest.mark.parametrize("frames", [{"step": 3, "rate": 10}, {"width": 224, "max_side": 320}])
def test_two_keys_that_say_the_same_otherwise_are_refused(config, frames):
    one, other = frames
    both = f"{{{one}: {frames[one]}, {other}: null}}"
    expected = f"frames.{one}: {other} is set, too; set one of them to null: frames={both}"
    assert problems(config | {"frames": frames}) == [expected]
    config["sequences"]["walk"]["frames"] = frames
    assert problems(config) == [f"sequences.walk.{expected}"]


@pytest.mark.parametrize("name", [".hidden", "a/b", "mean"])
def test_names_that_cannot_be_folders_or_rows_are_refused(config, name):
    (line,) = problems(config | {"sequences": {name: SEQUENCE}})
    assert line.startswith(f"sequences.{name}: {name!r} ")


@pytest.mark.parametrize("name", ["a/b", "table.csv"])
def test_datasets_that_cannot_be_folders_are_refused(config, name):
    (line,) = problems(config | {"dataset": name})
    assert line.startswith("dataset: ")


@pytest.mark.parametrize("section", ["frames", "sequences"])
def test_an_empty_section_is_named(config, section):
    """`frames:` with nothing under it is null in YAML."""
    (line,) = problems(config | {section: None})
    assert line.startswith(f"{section}: None is not of type 'object'")


def test_all_errors_are_reported_also_for_names_that_are_numbers(config):
    config["sequences"] = {1: {}, "walk": {}}
    lines = problems(config)
    assert any(line.startswith("sequences.1: 1 is not of type 'string'") for line in lines)
    assert "sequences.1.video: this key must be set" in lines
    assert "sequences.walk.video: this key must be set" in lines


SOURCES = "video, videos, sequences, human36m"


@pytest.mark.parametrize("others", [{"human36m": {}}, {"video": "a.mp4"}])
def test_only_one_thing_says_what_to_work_on(config, others):
    (other,) = others
    both = "sequences and human36m" if other == "human36m" else f"{other} and sequences"
    assert problems(config | others) == [f"{both}: only one of {SOURCES} may be set"]
    del config["sequences"]
    assert problems(config) == [
        f"config: one of {SOURCES} must be set (for example: --config video=my.mp4)"
    ]


def test_numbers_from_the_command_line(config):
    """Inside a JSON object, snakemake leaves them as text."""
    config["flow"] |= {"passes": "3"}
    config |= {"mode": "paper", "paper": {"learning_rate": "1e-4"}, "height": "1.7"}
    full = complete(config)
    assert (full["flow"]["passes"], full["paper"]["learning_rate"]) == (3, 1e-4)
    assert full["height"] == 1.7
    config["flow"]["passes"] = "three"
    assert problems(config)[0].startswith("flow.passes: 'three' is not of type 'integer'")
