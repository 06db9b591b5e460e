"""Which videos of Human3.6M are scored."""

from pathlib import Path

import pytest
from human36m_files import POSITIONS, save, write_subject, write_tgz
from plans import read_dataset, touch

from flowpose.errors import InputError
from planning.configuration import Human36m
from planning.human36m import human36m_sequences

CAMERAS = ["54138969", "60457274"]


@pytest.mark.parametrize(
    ("raw", "labels", "is_kept"),
    [
        ("S11", "S11/MyPoseFeatures/D3_Positions/Directions.cdf", True),
        ("S11", "S11/MyPoseFeatures/D3_Positions/Directions 1.cdf", False),
        ("S11.tgz", "S11.tgz", True),
        (None, "data_3d_h36m.npz", False),
    ],
)
def test_directions_of_s11_is_kept_if_it_has_labels(tmp_path, raw, labels, is_kept):
    for name in labels, *(f"S11/Videos/Directions.{camera}.mp4" for camera in CAMERAS):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    section = Human36m(folder=str(tmp_path), subjects=["S11"], cameras=CAMERAS).model_dump()
    section["raw"] = raw and {"S11": str(tmp_path / raw)}
    sequences, left_out = human36m_sequences(section, labels="labels")
    assert ("S11 Directions 60457274" in sequences) == is_kept
    assert "damaged" in left_out["S11 Directions 54138969"]


def write_labels(kind):
    """Write labels of S9's Walking and Eating 1. Returns the keys of the section human36m."""
    if kind in ("folder", "archive"):
        folder = write_subject(Path("S9"), ".cdf.mat" if kind == "folder" else ".cdf")
        return {"raw": {"S9": str(folder if kind == "folder" else write_tgz("S9.tgz", folder))}}
    suffix = ".60457274" * (kind == "camera")
    actions = {action + suffix: joints for action, joints in POSITIONS["S9"].items()}
    save("3d.npz", positions_3d={"S9": actions, "S11": {"Posing": actions["Walking" + suffix]}})
    return {"labels_3d": "3d.npz", "labels_2d": "3d.npz"}


@pytest.fixture
def read(tmp_path, monkeypatch):
    """Reads a config of S9, of whose videos only Walking is there."""
    monkeypatch.chdir(tmp_path)
    touch("S9/Videos/Walking.60457274.mp4")
    config = {"dataset": "d", "methods": [{"algorithm": "filter", "estimator": "mediapipe"}]}
    section = {"folder": ".", "subjects": ["S9"]}
    return lambda own, **keys: read_dataset(config | keys | {"human36m": section | own})


@pytest.mark.parametrize("kind", ["world", "camera", "folder", "archive"])
def test_a_labelled_recording_without_its_video_is_missing(read, kind):
    labels = write_labels(kind)
    with pytest.raises(InputError, match=r":\n    S9/Videos/Eating 1.60457274.mp4\nThe"):
        read(labels).check_human36m()
    dataset = read(labels, allow_missing=True)
    assert (list(dataset.sequences), list(dataset.missing)) == (["S9 Walking"], ["S9 Eating 1"])
    read(labels | {"actions": ["Walking"]}).check_human36m()
    read(labels, exclude=["S9 Eating 1"]).check_human36m()


def test_changed_labels_are_listed_anew_and_either_spelling_is_the_video(read):
    labels = write_labels("world")
    assert list(read(labels).sequences) == ["S9 Eating 1", "S9 Walking"]
    save("3d.npz", positions_3d={"S9": {"Photo": 0, "WalkingDog 1": 0}})
    touch("S9/Videos/TakingPhoto.60457274.mp4", "S9/Videos/WalkDog 1.60457274.mp4")
    assert len(read(labels).sequences) == 3 and not read(labels).list_missing()


def test_listing_the_labels_runs_none_of_their_code(read):
    class Touching:
        def __reduce__(self):
            return Path.touch, (Path("ran"),)

    save("3d.npz", positions_3d={"S9": {"Posing": Touching()}})
    dataset = read({"labels_3d": "3d.npz"})
    assert "S9 Posing" in dataset.sequences and not Path("ran").exists()
