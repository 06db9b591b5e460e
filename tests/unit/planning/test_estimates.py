"""The estimates of each sequence: their placeholders, and ablations that change them."""

from pathlib import Path

import mini_3dpw
import pytest

from flowpose.errors import InputError
from planning.dataset import Dataset
from planning.sharing import find_owner

MINE = {"format": "npz", "file": "mine/{sequence}.npz"}
COCO = {"format": "coco", "file": "coco/{sequence}.json"}
H36M = {"dataset": "d", "human36m": {}}
THREEDPW = {"dataset": "d", "threedpw": {}}
VIDEOS = {"dataset": "d", "videos": "videos"}
PHOTO = "S9 Photo 1"
DOWNLOADS = {name: {"gdrive": 25 * "a"} for name in ("metro", "dcpose")}


def touch(*paths):
    for path in map(Path, paths):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("videos/a.mp4", "videos/b.mp4")
    touch(*(f"data/h36m/{name}/Videos/TakingPhoto 1.60457274.mp4" for name in ("S9", "S11")))
    labels = mini_3dpw.make_labels("walk", [mini_3dpw.make_joints(60, 12)] * 2)
    mini_3dpw.write_pickle(Path("data/3dpw/sequenceFiles/test/walk.pkl"), labels)


def with_pose(config, file):
    return config | {"estimates": {"pose": {"format": "npz", "file": file}}}


def list_files(dataset, name, variant=""):
    return list(dataset.sequence(f"{variant}/{name}").source_files("pose", "keypoints").values())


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
    assert Dataset(with_pose(config, pattern)).source(name, "pose")["file"] == path


@pytest.mark.parametrize(
    ("config", "message"),
    [
        (
            with_pose(VIDEOS, "{camera}.npz"),
            "estimates.pose.file: the sequence 'a' has no {camera} (use {sequence})",
        ),
        (
            H36M | {"ablation": {"a": with_pose({}, "{name}.npz")}},
            "ablation.a.estimates.pose.file: the sequence 'S9 Photo 1' has no {name} "
            "(use {sequence}, {subject}, {action}, {camera})",
        ),
        (with_pose(VIDEOS, "{sequence.npz"), "estimates.pose.file: expected a path with braces"),
        (
            with_pose(H36M, "{action}.npz"),
            "estimates.pose: S9 Photo 1 and S11 Photo 1 would have the same file",
        ),
        (
            VIDEOS | {"estimates": {"keypoints": {"format": "coco", "file": "a.json"}}},
            "estimates.keypoints: a and b would have the same file",
        ),
        (
            {"sequences": {"a": {"video": "a.mp4"}, "b": {"video": "b.mp4"}}}
            | {"ablation": {"mine": with_pose({}, "a.npz")}},
            "ablation.mine.estimates.pose: a and b would have the same file",
        ),
        (
            with_pose({"sequences": {"a": {"video": "a.mp4"}, "b": {"video": "b.mp4"}}}, "a.npz"),
            "estimates.pose: a and b would have the same file (put {sequence} into its path)",
        ),
        (VIDEOS | {"ablation": {"a": {"estimates": {}}}}, "ablation.a.estimates: expected pose"),
    ],
)
def test_refused(config, message):
    with pytest.raises(InputError) as error:
        Dataset(config)
    assert str(error.value).startswith(message)


def test_a_missing_file_is_named_with_its_key():
    dataset = Dataset(H36M | {"ablation": {"a": {"estimates": {"pose": MINE}}}})
    (path,) = dataset.sequence(f"ablation/a/{PHOTO}").source_files("pose").values()
    expected = "ablation.a.estimates.pose.file: mine/S9 Photo 1.npz: no such file"
    assert dataset.describe_missing(path).startswith(expected)


def test_human36m_takes_from_the_paper_what_is_left_out_and_downloads_only_that():
    config = H36M | {"downloads": DOWNLOADS, "estimates": {"pose": MINE}}
    dataset = Dataset(config)
    dcpose = "resources/downloads/dcpose/S9/result_TakingPhoto 1.60457274.json"
    assert list_files(dataset, PHOTO) == ["mine/S9 Photo 1.npz", dcpose]
    assert "metro" not in dataset.config["downloads"]
    config["estimates"]["keypoints"] = None
    assert list_files(Dataset(config), PHOTO)[1] == "results/d/S9 Photo 1/people.h5"


def test_3dpw_takes_what_is_left_out_from_the_labelled_track():
    dataset = Dataset(THREEDPW | {"estimates": {"keypoints": COCO}, "crop": "person"})
    pose = dataset.source("walk_1", "pose")
    assert (pose["file"], pose["person_id"]) == ("results/d/walk_0/people.h5", 1)
    # The keypoints may show both people.
    assert "pose" in dataset.sequence("walk_1").sources_of_frames


@pytest.mark.parametrize("mode", ["ours", "paper"])
@pytest.mark.parametrize(
    ("config", "name"),
    [
        (H36M, PHOTO),
        (THREEDPW, "walk_1"),
        (VIDEOS | {"estimates": {"keypoints": COCO}}, "b"),
        ({"sequences": {"a": {"video": "a.mp4", "estimates": {"file": "a", "camera": "b"}}}}, "a"),
    ],
)
def test_a_row_replaces_the_part_that_it_names(config, name, mode):
    dataset = Dataset(config | {"mode": mode, "ablation": {"a": {"estimates": {"pose": MINE}}}})
    assert dataset.source(name, "pose") != dataset.source(name, "pose", "ablation/a")
    assert list_files(dataset, name, "ablation/a")[0] == f"mine/{name}.npz"
    assert dataset.source(name, "keypoints", "ablation/a") == dataset.source(name, "keypoints")


def list_shared(config, estimates, name):
    dataset = Dataset(config | {"ablation": {"a": {"estimates": estimates}}})
    row, base = dataset.sequence(f"ablation/a/{name}"), dataset.sequence(name)
    results = {"frames", "truth", "pose_0", "keypoints", "crops", *row.plan.steps}
    return {result for result in results if find_owner(dataset, row, result) is base}


@pytest.mark.parametrize("mode", ["ours", "paper"])
def test_a_row_with_other_estimates_shares_the_first_flow_if_the_frames_are_the_same(mode):
    of_frames = {"frames", "truth", "flow_0"}
    assert list_shared(H36M | {"mode": mode}, {"pose": MINE, "keypoints": COCO}, PHOTO) == of_frames
    # The crop follows the keypoints.
    cropped = H36M | {"mode": mode, "crop": "person"}
    assert list_shared(cropped, {"pose": MINE}, PHOTO) == of_frames
    assert list_shared(cropped, {"keypoints": COCO}, PHOTO) == set()
    # With MediaPipe alone, the frames without the person are left out.
    assert list_shared(THREEDPW | {"mode": mode}, {"pose": MINE}, "walk_0") == set()


def test_two_networks_by_two_estimators_before_and_after():
    dis, mine = {"flow": {"model": "dis"}}, {"estimates": {"pose": MINE}}
    dataset = Dataset(H36M | {"ablation": {"dis": dis, "mine": mine, "both": dis | mine}})
    assert [(row.name, row.cycle, row.compared_with) for row in dataset.ablation_rows] == [
        ("as estimated", 0, None),
        ("as configured", 1, "as estimated"),
        ("dis, as estimated", 0, "as estimated"),
        ("dis", 1, "dis, as estimated"),
        ("mine, as estimated", 0, "as estimated"),
        ("mine", 1, "mine, as estimated"),
        ("both, as estimated", 0, "as estimated"),
        ("both", 1, "both, as estimated"),
    ]
    both = dataset.sequence(f"ablation/both/{PHOTO}")
    owners = {"frames": "d", "flow_0": "dis", "pose_0": "mine", "pose_1": "both", "flow_1": "both"}
    assert {
        result: Path(find_owner(dataset, both, result).folder).parts[-2] for result in owners
    } == owners


def test_other_weights_are_another_network():
    row = {"flow": {"weights": "other.pth"}, "compared_with": "as configured"}
    before, after = Dataset(H36M | {"ablation": {"a": row}}).ablation_rows[2:]
    assert (before.name, before.variant) == ("a, as estimated", after.variant)
    assert after.compared_with == "as configured"


def test_a_sequence_that_one_row_lacks_is_left_out_of_all():
    touch("mine/a.npz")
    dataset = Dataset(VIDEOS | {"allow_missing": True, "ablation": {"a": {"estimates": MINE}}})
    assert list(dataset.sequences) == ["a"] and "mine/b.npz" in dataset.missing["b"]
