"""Raw files of Human3.6M: all formats give the same joints, and errors name wrong files."""

import tarfile

import h5py
import numpy as np
import pytest
from human36m_files import (
    ACTIONS,
    GOLDEN,
    POSITIONS,
    add_member,
    raw,
    write_cdf,
    write_mat,
    write_subject,
    write_tgz,
)

from flowpose.errors import InputError
from flowpose.labels.datasets.h36m_raw import read_raw

SUFFIXES = (".cdf", ".cdf.mat", ".h5")
POSITIONS_FOLDER = "MyPoseFeatures/D3_Positions"


def assert_golden(positions):
    assert sorted(positions) == sorted(ACTIONS)
    for action, joints in positions.items():
        assert joints.dtype == np.float32
        np.testing.assert_array_equal(joints, POSITIONS["S9"][action])


@pytest.mark.parametrize("suffix", SUFFIXES)
def test_every_format_gives_the_joints_of_videopose3d(tmp_path, suffix):
    folder = write_subject(tmp_path / "S9", suffix)
    assert_golden(read_raw(folder, "S9"))
    subfolder = folder / ("MyPoses/3D_positions" if suffix == ".h5" else POSITIONS_FOLDER)
    assert_golden(read_raw(subfolder, "S9"))


def test_the_official_archive_is_read_without_being_unpacked(tmp_path):
    folder = write_subject(tmp_path / "unpacked", ".cdf")
    archive = write_tgz(tmp_path / "Poses_D3_Positions_S9.tgz", folder)
    before = sorted(tmp_path.rglob("*"))
    assert_golden(read_raw(archive, "S9"))
    assert sorted(tmp_path.rglob("*")) == before


def test_a_compressed_cdf_is_read(tmp_path):
    write_cdf(tmp_path / "Walking.cdf", raw("S9", "Walking"), compressed=6)
    joints = read_raw(tmp_path, "S9")["Walking"]
    np.testing.assert_array_equal(joints, POSITIONS["S9"]["Walking"])


def test_actions_get_the_names_of_the_labels(tmp_path):
    for name in ("TakingPhoto 1", "WalkingDog"):
        write_cdf(tmp_path / f"{name}.cdf", raw("S9", "Walking"))
    assert sorted(read_raw(tmp_path, "S9")) == ["Photo 1", "WalkDog"]
    write_cdf(tmp_path / "Photo 1.cdf", raw("S9", "Walking"))
    with pytest.raises(InputError, match=rf"{tmp_path}: .*Photo 1"):
        read_raw(tmp_path, "S9")


def test_the_hidden_files_of_a_mac_are_ignored(tmp_path):
    folder = write_subject(tmp_path / "S9", ".cdf")
    (folder / POSITIONS_FOLDER / "._Walking.cdf").write_text("Mac OS X")
    assert_golden(read_raw(folder, "S9"))
    assert_golden(read_raw(write_tgz(tmp_path / "S9.tgz", folder), "S9"))


def test_matlab_files_beside_the_cdf_files_change_nothing(tmp_path):
    folder = write_subject(tmp_path / "S9", ".cdf")
    write_mat(folder / POSITIONS_FOLDER / "Walking.cdf.mat", raw("S11", "Walking"))
    assert_golden(read_raw(folder, "S9"))


@pytest.mark.parametrize(
    ("columns", "description", "suffix", "write"),
    [
        (64, "64.*image", ".cdf", write_cdf),
        (51, "51", ".cdf.mat", write_mat),
    ],
)
def test_other_poses_are_refused_by_name(tmp_path, columns, description, suffix, write):
    write(tmp_path / f"Walking.60457274{suffix}", np.ones((5, columns), np.float32))
    with pytest.raises(InputError, match=rf"Walking.60457274{suffix}: .*\b96\b.*\b{description}"):
        read_raw(tmp_path, "S9")


def test_positions_in_camera_coordinates_are_refused(tmp_path):
    camera_mm = 1000 * GOLDEN["cam3d_32/S9/Walking/3"].reshape(-1, 96)
    write_cdf(tmp_path / "mono" / "Walking.60457274.cdf", raw("S9", "Walking"))
    with pytest.raises(InputError, match=r"Walking.60457274.cdf: .*60457274"):
        read_raw(tmp_path / "mono", "S9")
    write_cdf(tmp_path / "renamed" / "Walking.cdf", camera_mm)
    with pytest.raises(InputError, match=r"Walking.cdf: .*camera.*mono"):
        read_raw(tmp_path / "renamed", "S9")


def test_another_unit_is_named(tmp_path):
    write_cdf(tmp_path / "Walking.cdf", np.float32(0.1 * raw("S9", "Walking") + 20))
    with pytest.raises(InputError, match=r"Walking.cdf: .*\bmm\b"):
        read_raw(tmp_path, "S9")


def test_another_variable_is_named(tmp_path):
    write_cdf(tmp_path / "Walking.cdf", raw("S9", "Walking"), variable="Angles")
    with pytest.raises(InputError, match=r"Walking.cdf: .*Pose.*Angles"):
        read_raw(tmp_path, "S9")


def test_another_dataset_is_named(tmp_path):
    with h5py.File(tmp_path / "Walking.h5", "w") as h5:
        h5["2D_positions"] = np.zeros((64, 5))
    with pytest.raises(InputError, match=r"Walking.h5: .*3D_positions.*2D_positions"):
        read_raw(tmp_path, "S9")


@pytest.mark.parametrize("suffix", SUFFIXES)
def test_a_truncated_file_is_named(tmp_path, suffix):
    folder = write_subject(tmp_path, suffix)
    path = next(folder.rglob(f"Walking{suffix}"))
    for length in (path.stat().st_size // 2, 0):
        path.write_bytes(path.read_bytes()[:length])
        with pytest.raises(InputError, match=rf"Walking{suffix}: .*truncated"):
            read_raw(folder, "S9")


def test_a_truncated_archive_is_named(tmp_path):
    archive = write_tgz(tmp_path / "S9.tgz", write_subject(tmp_path / "S9", ".cdf"))
    archive.write_bytes(archive.read_bytes()[: archive.stat().st_size // 2])
    with pytest.raises(InputError, match=r"S9.tgz: .*truncated"):
        read_raw(archive, "S9")


def test_a_value_that_is_not_finite_is_named(tmp_path):
    values = raw("S9", "Walking").copy()
    values[3, 7] = np.nan
    write_cdf(tmp_path / "Walking.cdf", values)
    with pytest.raises(InputError, match=r"Walking.cdf: .*finite"):
        read_raw(tmp_path, "S9")


def test_a_folder_without_positions_and_a_missing_one_are_named(tmp_path):
    with pytest.raises(InputError, match=rf"{tmp_path}: .*\*\.cdf, \*\.cdf\.mat"):
        read_raw(tmp_path, "S9")
    with pytest.raises(InputError, match=r"none: .*human36m.raw"):
        read_raw(tmp_path / "none", "S9")


def test_files_of_another_subject_are_refused(tmp_path):
    folder = write_subject(tmp_path / "S9", ".cdf")
    with pytest.raises(InputError, match=r"S9: .*S11.*S9"):
        read_raw(folder, "S11")
    with pytest.raises(InputError, match=r"a.tgz: .*S11.*S9"):
        read_raw(write_tgz(tmp_path / "a.tgz", folder), "S11")


@pytest.fixture
def archive(tmp_path):
    """An archive of the members that are added to it."""
    (tmp_path / "in").mkdir()
    with tarfile.open(tmp_path / "in" / "a.tgz", "w:gz") as opened:
        yield opened


@pytest.mark.parametrize(
    "name",
    [
        f"../S9/{POSITIONS_FOLDER}/Walking.cdf",
        f"/S9/{POSITIONS_FOLDER}/Walking.cdf",
        f"S9/../{POSITIONS_FOLDER}/Walking.cdf",
    ],
)
def test_path_traversal_in_an_archive_is_refused(tmp_path, archive, name):
    add_member(archive, name, b"x")
    archive.close()
    with pytest.raises(InputError, match=r"a.tgz: .*Walking.cdf: .*\bpath\b"):
        read_raw(tmp_path / "in" / "a.tgz", "S9")
    assert [path.name for path in tmp_path.rglob("*")] == ["in", "a.tgz"]


@pytest.mark.parametrize("member_type", [tarfile.SYMTYPE, tarfile.LNKTYPE, tarfile.FIFOTYPE])
def test_a_member_that_is_not_a_file_is_refused(tmp_path, archive, member_type):
    member = tarfile.TarInfo(f"S9/{POSITIONS_FOLDER}/Walking.cdf")
    member.type = member_type
    member.linkname = "/etc/passwd"
    archive.addfile(member)
    archive.close()
    with pytest.raises(InputError, match=r"a.tgz: .*Walking.cdf: .*\blink\b"):
        read_raw(tmp_path / "in" / "a.tgz", "S9")


def test_a_member_too_large_is_refused(tmp_path, archive, monkeypatch):
    monkeypatch.setattr("flowpose.labels.datasets.h36m_raw._MAX_MEMBER_BYTES", 100)
    add_member(archive, f"S9/{POSITIONS_FOLDER}/Walking.cdf", bytes(101))
    archive.close()
    with pytest.raises(InputError, match=r"a.tgz: .*Walking.cdf: .*\b101\b"):
        read_raw(tmp_path / "in" / "a.tgz", "S9")


def test_an_archive_of_something_else_is_named(tmp_path, archive):
    add_member(archive, "S9/MyPoseFeatures/D2_Positions/Walking.60457274.cdf", b"x")
    archive.close()
    with pytest.raises(InputError, match=r"a.tgz: .*S9/MyPoseFeatures/D3_Positions/\*\.cdf"):
        read_raw(tmp_path / "in" / "a.tgz", "S9")
