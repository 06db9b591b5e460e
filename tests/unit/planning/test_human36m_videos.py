"""Which videos of Human3.6M are scored."""

import pytest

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
    assert list(sequences) == ["S11 Directions 60457274"] * is_kept
    assert "damaged" in left_out["S11 Directions 54138969"]
