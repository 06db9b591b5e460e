"""The estimates of each sequence: their placeholders, and the frames that follow them."""

from pathlib import Path

import mini_3dpw
import pytest
from plans import make_settings, read_dataset, touch

from flowpose.errors import InputError

MINE = {"format": "npz", "file": "mine/{sequence}.npz"}
COCO = {"format": "coco", "file": "coco/{sequence}.json"}
H36M = {"dataset": "d", "human36m": {}}
THREEDPW = {"dataset": "d", "threedpw": {}}
VIDEOS = {"dataset": "d", "videos": "videos"}
PHOTO = "S9 Photo 1"
DOWNLOADS = {name: {"gdrive": 25 * "a"} for name in ("metro", "dcpose")}


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("videos/a.mp4", "videos/b.mp4")
    touch(*(f"data/h36m/{name}/Videos/TakingPhoto 1.60457274.mp4" for name in ("S9", "S11")))
    labels = mini_3dpw.make_labels("walk", [mini_3dpw.make_joints(60, 12)] * 2)
    mini_3dpw.write_pickle(Path("data/3dpw/sequenceFiles/test/walk.pkl"), labels)


def with_mine(config, **sources):
    methods = [{"algorithm": "guided", "estimator": "mine"}]
    return config | {"estimators": {"mine": sources}, "methods": methods}


def with_pose(config, file):
    return with_mine(config, pose={"format": "npz", "file": file})


def list_files(config, name, estimator="mine"):
    return list(
        dict.fromkeys(read_dataset(config)[name].locate_estimates(estimator).files.values())
    )


@pytest.mark.parametrize(
    ("config", "name", "pattern", "path"),
    [
        (H36M, PHOTO, "{sequence}.npz", "S9 Photo 1.npz"),
        (H36M, PHOTO, "{subject}/{action}.{camera}.npz", "S9/TakingPhoto 1.60457274.npz"),
        (THREEDPW, "walk_1", "{sequence}/{action}/{subject}.npz", "walk_1/walk/1.npz"),
        (VIDEOS, "b", "{sequence}/{sequence}.npz", "b/b.npz"),
        ({"sequences": {"a": {"video": "a.mp4", "subject": "Al"}}}, "a", "{subject}.npz", "Al.npz"),
    ],
)
def test_placeholders_are_filled(config, name, pattern, path):
    assert list_files(with_pose(config, pattern), name)[0] == path


@pytest.mark.parametrize(
    ("config", "message"),
    [
        (
            with_pose(VIDEOS, "{camera}.npz"),
            r"estimators.mine.pose.file: .*'a'.*\{camera\}.*\{sequence\}",
        ),
        (
            with_pose(H36M, "{name}.npz"),
            r"estimators.mine.pose.file: .*'S9 Photo 1'.*\{name\}"
            r".*\{sequence\}, \{subject\}, \{action\}, \{camera\}",
        ),
        (with_pose(VIDEOS, "{sequence.npz"), r"estimators.mine.pose.file: .*'\{sequence.npz'"),
        (
            with_pose(H36M, "{action}.npz"),
            "estimators.mine.pose: .*S9 Photo 1.*S11 Photo 1",
        ),
        (
            with_mine(VIDEOS, keypoints={"format": "coco", "file": "a.json"}),
            r"estimators.mine.keypoints: .*\ba\b.*\bb\b",
        ),
        (
            with_pose({"sequences": {"a": {"video": "a.mp4"}, "b": {"video": "b.mp4"}}}, "a.npz"),
            r"estimators.mine.pose: .*\ba\b.*\bb\b.*\{sequence\}",
        ),
        (
            with_mine(THREEDPW, keypoints={"format": "coco", "file": "{action}.json"}),
            "estimators.mine.keypoints: .*walk_0.*walk_1",
        ),
        (VIDEOS | {"follow": "mine"}, "sequences.a.estimators: .*mine"),
    ],
)
def test_refused(config, message):
    with pytest.raises(InputError, match=f"^{message}"):
        read_dataset(config)


def test_a_missing_file_is_named_with_its_key():
    message = read_dataset(with_mine(H36M, pose=MINE)).describe_missing("mine/S9 Photo 1.npz")
    assert message.startswith("estimators.mine.pose.file: mine/S9 Photo 1.npz: ")


def test_human36m_downloads_only_the_estimates_that_are_used_and_missing():
    config = H36M | {"downloads": DOWNLOADS}
    touch("metro_estimates_h36m/S9/a.npz")
    metro = "metro_estimates_h36m/S9/TakingPhoto 1.60457274_results.npz"
    dcpose = "resources/downloads/dcpose/S9/result_TakingPhoto 1.60457274.json"
    assert list_files(config, PHOTO, "metro") == [metro, dcpose]
    assert dcpose not in read_dataset(config).list_downloads()
    config["methods"] = [{"algorithm": "filter", "estimator": "metro"}]
    assert dcpose in read_dataset(config).list_downloads()


def test_3dpw_takes_what_is_left_out_from_the_labelled_track():
    config = with_mine(THREEDPW, keypoints=COCO) | {"crop": "person", "follow": "mine"}
    sequence = read_dataset(config)["walk_1"]
    pose = sequence.locate_estimates("mine")["pose"]
    assert (pose["file"], pose["person_id"]) == ("results/d/walk_0/people.h5", 1)


def test_a_sequence_replaces_an_estimator_as_a_whole():
    own = {"video": "b.mp4", "estimators": {"mine": {"keypoints": COCO}}}
    config = with_mine({"sequences": {"a": {"video": "a.mp4"}, "b": own}}, pose=MINE)
    assert list_files(config, "a") == ["mine/a.npz", "results/video/a/people.h5"]
    assert list_files(config, "b") == ["results/video/b/people.h5", "coco/b.json"]


@pytest.mark.parametrize(
    ("keys", "paths", "only_with_person"),
    [
        ({}, [], False),
        ({"follow": "mine"}, [], False),
        ({"follow": "mine", "crop": "person"}, [f"coco/{PHOTO}.json"], False),
        ({"follow": "mediapipe"}, [f"results/d/{PHOTO}/people.h5"], True),
        ({"crop": "person"}, [f"results/d/{PHOTO}/people.h5"], True),
    ],
)
def test_the_frames_depend_only_on_the_estimator_that_they_follow(keys, paths, only_with_person):
    dataset = read_dataset(with_mine(H36M, pose=MINE, keypoints=COCO) | keys)
    settings = make_settings(dataset, f"sequences/{PHOTO}/frames")
    assert list(settings["paths"].values()) == [*paths, dataset[PHOTO].video]
    assert settings["values"]["only_with_person"] == only_with_person


def test_a_sequence_that_one_method_lacks_is_left_out_of_all():
    touch("mine/a.npz")
    config = with_mine(VIDEOS, pose=MINE) | {"allow_missing": True}
    config["methods"].insert(0, {"algorithm": "guided"})
    dataset = read_dataset(config)
    assert list(dataset.sequences) == ["a"] and "mine/b.npz" in dataset.missing["b"]
