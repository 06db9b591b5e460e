"""The tables repeat the warnings about inputs that do not fit their video."""

from flowpose.errors import DOES_NOT_FIT
from running.logged_warnings import read_warnings


def test_each_warning_is_listed_once_with_its_sequence(tmp_path):
    (logs := tmp_path / "S9 Walking 1" / "logs").mkdir(parents=True)
    warning = f"2027-01-03 06:00:00,123 truth.npz: the ground truth {DOES_NOT_FIT}"
    for name in "ab":
        (logs / f"{name}.log").write_text(f"{warning}\n2027-01-03 06:00:01,000 finished\n")
    found = read_warnings(str(logs / f"{name}.log") for name in "abc")
    assert found == [f"Warning for S9 Walking 1: truth.npz: the ground truth {DOES_NOT_FIT}"]
