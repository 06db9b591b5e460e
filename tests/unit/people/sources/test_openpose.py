import json

import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.geometry.frames import VideoInfo
from flowpose.geometry.skeletons import METRO_14, find_sources
from flowpose.people.sources.keypoints import BODY_25, HALPE_26, OPENPOSE_18, read_openpose
from flowpose.types.estimates import align_to_video


def person(n=25, shift=0.0):
    """Joint number j is at (10 j + shift, 5 j + 1), with a confidence that rises with j."""
    j = np.arange(n)
    return np.column_stack([10 * j + shift, 5 * j + 1, (j + 1) / n])


def write(folder, frame, *people, name="walk_{:012}_keypoints.json"):
    """A frame as `--write_json` has it."""
    flat = [{"person_id": [-1], "pose_keypoints_2d": p.ravel().tolist()} for p in people]
    folder.mkdir(exist_ok=True)
    (folder / name.format(frame)).write_text(json.dumps({"version": 1.3, "people": flat}))


def test_a_row_is_a_person_of_a_frame(tmp_path):
    write(tmp_path / "json", 0, person())
    write(tmp_path / "json", 1)
    write(tmp_path / "json", 2, person(shift=3), person(shift=400))
    write(tmp_path / "json", 3)
    detections = read_openpose(tmp_path / "json")
    assert (
        align_to_video(detections, VideoInfo((640, 480), 30, 4)).frames.tolist(),
        detections.numbering,
    ) == (
        [0, 2, 2],
        "video",
    )
    np.testing.assert_allclose(detections.points[:, 7], [[70, 36], [73, 36], [470, 36]])
    np.testing.assert_allclose(detections.confidence[1], person()[:, 2])
    assert detections.skeleton == BODY_25 and detections.image_size is None


@pytest.mark.parametrize(
    ("skeleton", "joints"),
    [
        (BODY_25, [11, 10, 9, 12, 13, 14, 4, 3, 2, 5, 6, 7, 1, None]),
        (OPENPOSE_18, [10, 9, 8, 11, 12, 13, 4, 3, 2, 5, 6, 7, 1, None]),
        (HALPE_26, [16, 14, 12, 11, 13, 15, 10, 8, 6, 5, 7, 9, 18, 17]),
    ],
)
def test_metro_joints_come_from_the_published_indices(tmp_path, skeleton, joints):
    write(tmp_path, 0, person(len(skeleton)))
    assert read_openpose(tmp_path).skeleton == skeleton
    expected = tuple(() if joint is None else (joint,) for joint in joints)
    assert find_sources(skeleton, METRO_14) == expected


@pytest.fixture
def frames(tmp_path):
    """Write files with these numbers, and return the frames that they are assigned to."""

    def run(name, numbers, n_frames=6, filenames=()):
        for number in numbers:
            write(tmp_path / "json", number, person(), name=name)
        detections = align_to_video(
            read_openpose(tmp_path / "json"),
            VideoInfo((640, 480), 30, n_frames, filenames=filenames),
        )
        return sorted(detections.frames.tolist())

    return run


OPENPOSE = "walk_{:012}_keypoints.json"
POSE2SIM = "walk_{:06}.json"
IMAGES = "{:04}_keypoints.json"


@pytest.mark.parametrize("name", [OPENPOSE, POSE2SIM, "frame{}_keypoints.json"])
def test_the_first_file_belongs_to_the_first_frame(frames, name):
    assert frames(name, range(1, 13), n_frames=12) == list(range(12))
    assert frames(name, range(13), n_frames=13) == list(range(13))


def test_numbers_may_begin_anywhere_if_there_are_as_many_as_frames(frames):
    assert frames(IMAGES, range(1001, 1007)) == list(range(6))


def test_some_frames_may_have_no_file(frames):
    assert frames(IMAGES, [0, 2, 5, 7]) == [0, 2, 5, 7]


@pytest.mark.parametrize("name", [OPENPOSE, POSE2SIM])
def test_the_last_files_may_be_missing(frames, name):
    assert frames(name, range(3), n_frames=12) == [0, 1, 2]


def test_openpose_counts_the_frames_of_a_video_from_0(frames):
    """This also holds for files of only some frames, such as those that flowpose exports."""
    assert frames(OPENPOSE, [1, 3, 5]) == [1, 3, 5]


def test_a_file_belongs_to_the_image_with_its_name(frames):
    filenames = ("0001", "0002", "0004", "0005", "0006", "0007")
    assert frames(IMAGES, [4, 2], filenames=filenames) == [1, 2]
    assert frames(IMAGES, [1, 2, 4, 5, 6, 7], filenames=filenames) == list(range(6))
    # An image that was taken out of the folder.
    assert frames(IMAGES, [3], filenames=filenames) == [-1, *range(6)]


def test_files_of_a_video_also_fit_its_extracted_images(frames):
    filenames = tuple(f"{n:04}" for n in range(1, 7))
    assert frames(OPENPOSE, range(6), filenames=filenames) == list(range(6))


@pytest.mark.parametrize(
    ("name", "numbers", "filenames", "message"),
    [
        (IMAGES, range(3, 7), (), "from 3 to 6, the video has 6 frames: is its first frame num"),
        (OPENPOSE, range(12), (), "files of 12 frames, but the video has 6 frames .*frame rate"),
        ("{}_rgb_keypoints.json", range(6), (), "must end in a frame number, found 0_rgb"),
        (
            IMAGES,
            range(6),
            ("0001", "0006"),
            r"for \['0000'\] has no image, .* \['0006'\] has no file",
        ),
    ],
)
def test_files_without_clear_frame_numbers_are_refused(frames, name, numbers, filenames, message):
    with pytest.raises(InputError, match=f"json: .*{message}"):
        frames(name, numbers, filenames=filenames)


def test_a_joint_that_is_zero_or_nan_has_confidence_0(tmp_path):
    """Zeros are OpenPose's own; a person of NaN is what Pose2Sim writes for a frame that failed."""
    keypoints = person()
    keypoints[4] = 0
    keypoints[7, 0] = np.nan
    write(tmp_path, 0, keypoints)
    write(tmp_path, 1, np.full((26, 3), np.nan))
    write(tmp_path, 2, np.array(np.nan))
    (detected,) = read_openpose(tmp_path).detected
    assert np.flatnonzero(~detected).tolist() == [4, 7]


def test_a_folder_of_two_videos_is_refused_and_hidden_files_do_not_count(tmp_path):
    write(tmp_path, 1, person())
    (tmp_path / "._walk_000000000001_keypoints.json").write_bytes(b"of a Mac")
    assert len(read_openpose(tmp_path).frames) == 1
    write(tmp_path, 1, person(), name="run_{:012}_keypoints.json")
    with pytest.raises(InputError, match="several files for one frame"):
        align_to_video(read_openpose(tmp_path), VideoInfo((640, 480), 30, 3))


@pytest.mark.parametrize("scale", [1, 2])
def test_normalized_coordinates_are_refused(tmp_path, scale):
    """These come from `--keypoint_scale` 3 and 4."""
    keypoints = person()
    keypoints[:, :2] = scale * keypoints[:, :2] / 250 - (scale - 1)
    write(tmp_path, 0, keypoints)
    with pytest.raises(
        InputError, match=r"expected px, found coordinates from -1 to 1 .*--keypoint_scale 0"
    ):
        read_openpose(tmp_path)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "not an OpenPose JSON file"),
        ('{"persons": []}', "not an OpenPose JSON file: KeyError"),
        ('{"people": [{"pose_keypoints_2d": [1, 2]}]}', "not an OpenPose JSON file: ValueError"),
        (
            '{"people": [{"pose_keypoints_2d": [1, 2, 3]}]}',
            "people with 25, 18, 26 joints, found 1",
        ),
    ],
)
def test_a_file_of_another_form_is_named(tmp_path, text, message):
    write(tmp_path, 0, person())
    (tmp_path / "walk_000000000001_keypoints.json").write_text(text)
    with pytest.raises(InputError, match=f"walk_000000000001_keypoints.json: .*{message}"):
        read_openpose(tmp_path)


def test_folders_without_what_is_needed_are_refused(tmp_path):
    with pytest.raises(InputError, match="json: no such folder"):
        read_openpose(tmp_path / "json")
    (tmp_path / "walk.txt").write_text("{}")
    with pytest.raises(InputError, match=r"no files \*_keypoints.json or \*.json"):
        read_openpose(tmp_path)
    write(tmp_path, 0)
    with pytest.raises(InputError, match="nobody was detected in any of the 1 files"):
        read_openpose(tmp_path)
    write(tmp_path, 1, person(25), person(18))
    with pytest.raises(InputError, match=r"people with \[18, 25\] joints"):
        read_openpose(tmp_path)
