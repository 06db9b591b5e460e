"""Which frames of the video a file has."""

import json
import re

import numpy as np
import pytest
from given_people import read, video
from pickled_npz import save
from puppet import changed, filmed, squats

from flowpose.errors import InputError
from flowpose.exports.pose_formats import write_coco
from flowpose.geometry.skeletons import METRO_14
from flowpose.io.joints.timeline import Timeline
from flowpose.settings import EstimateSettings

N = 20
OPENPOSE = "openpose", "walk_{:012}_keypoints.json"
POSE2SIM = "openpose", "walk_{:06}.json"
OPENPOSE_IMAGES = "openpose", "{:04}_keypoints.json"
YOLO = "ultralytics", "walk_{}.txt"
COCO, ALPHAPOSE, COCO_IMAGES = ("coco", ""), ("coco", "{}.jpg"), ("coco", "out-{:03}.png")
DCPOSE, METRO, NPZ = ("dcpose", "{:08}.jpg"), ("metro", ""), ("npz", "")


@pytest.fixture
def locate(tmp_path, body):
    """Write somebody into the frames with these numbers, and read the frames of the video."""

    def run(tool, numbers, frames=None, images=()):
        format, pattern = tool
        names = [pattern.format(number) or number for number in numbers]
        file, flat = tmp_path / "a.npz", [9, 9, 1] * 17
        if format == "npz":
            np.savez(file, joints=METRO_14.joints, joints_2d=np.ones((len(names), 14, 2)))
        elif format == "metro":
            crop = {"scale": 1, "start_pt": [0, 0], "img_size": 224}
            pose = {"pred_3d_joints_from_smpl": body, "pred_camera": [1, 0, 0], "proc_param": crop}
            save(file, {number: [pose] for number in names})
        elif format in ("coco", "dcpose"):
            rows = [{"image_id": name, "image_path": name, "keypoints": flat} for name in names]
            file.write_text(json.dumps(rows if format == "coco" else {"Info": rows}))
        else:
            text = json.dumps({"people": [{"pose_keypoints_2d": [*flat, 9, 9, 1]}]})
            for name in names:
                (tmp_path / name).write_text(text if format == "openpose" else "0.5 " * 56)
        kind = "pose" if format == "metro" else "keypoints"
        keys = {"file": str(file)} if file.exists() else {"folder": str(tmp_path)}
        settings = EstimateSettings.parse({kind: {"format": format, "frames": frames, **keys}})
        people = read(header=video(N, images=images), kind=kind, **getattr(settings, kind))
        return people.frames.tolist()

    return run


@pytest.mark.parametrize(
    ("tool", "numbers", "expected"),
    [
        *((tool, range(N), range(N)) for tool in (OPENPOSE, POSE2SIM, COCO, DCPOSE, METRO, NPZ)),
        (YOLO, range(1, N + 1), range(N)),
        # Decoders differ by up to two frames.
        (NPZ, range(N - 2), range(N - 2)),
        (NPZ, range(N + 2), range(N)),
        (YOLO, range(3, N + 2), range(2, N)),
        # The person enters late, and is not always found.
        (ALPHAPOSE, [1, 2, 18], [1, 2, 18]),
        (DCPOSE, [1, 2, 18], [1, 2, 18]),
        (YOLO, [3, 5, 19], [2, 4, 18]),
        (OPENPOSE, [1, 3, 19], [1, 3, 19]),
        (OPENPOSE_IMAGES, [0, 2, 19], [0, 2, 19]),
    ],
)
def test_a_file_has_every_frame_and_its_format_says_how_it_counts(
    locate, tool, numbers, expected, caplog
):
    assert locate(tool, numbers) == list(expected) and not caplog.text


def test_detections_that_end_in_the_second_half_may_be_of_another_rate(locate, caplog):
    assert locate(ALPHAPOSE, [1, 2, 11], {"step": 1}) == [1, 2, 11] and not caplog.text
    assert locate(ALPHAPOSE, [1, 2, 11]) == [1, 2, 11]
    assert re.search(r"a\.npz: \D*12\D+20\b", caplog.text)


UNCLEAR = r"frames.*\{first: -1\}"
MISFIT = r": \D*{}\D+20\b.*frames: "
EARLY = MISFIT + r".*\{{step: 1\}}"


@pytest.mark.parametrize(
    ("tool", "numbers", "message", "frames", "expected"),
    [
        # Names that count from 1, or from anywhere.
        *(
            (tool, range(1, N + 1), UNCLEAR, {"first": -1}, range(N))
            for tool in (OPENPOSE, POSE2SIM, ALPHAPOSE, COCO_IMAGES, DCPOSE)
        ),
        (OPENPOSE_IMAGES, range(1001, 1001 + N), UNCLEAR, {"first": -1001}, range(N)),
        (OPENPOSE_IMAGES, range(3, N), UNCLEAR, {"first": 0}, range(3, N)),
        # Every second frame, and those of the paper.
        *(
            (tool, range(10), MISFIT.format(10), {"step": 2}, range(0, N, 2))
            for tool in (OPENPOSE, COCO, DCPOSE, NPZ)
        ),
        (DCPOSE, range(4), MISFIT.format(4), {"first": 1, "step": 5}, [1, 6, 11, 16]),
        (METRO, range(4), MISFIT.format(4), {"first": 1, "step": 5}, [1, 6, 11, 16]),
        # With vid_stride=3, YOLO skips two frames before each one.
        (YOLO, range(1, 7), MISFIT.format(6), {"first": 2, "step": 3}, range(2, N, 3)),
        (NPZ, range(15), MISFIT.format(15), {"first": 5}, range(5, N)),
        # The person leaves early.
        (COCO, range(3), EARLY.format(3), {"step": 1}, range(3)),
        (YOLO, [3, 5], EARLY.format(5), {"step": 1}, [2, 4]),
        # OpenPose writes a file for every frame, so it was stopped or has got another video.
        (OPENPOSE, range(17), EARLY.format(17), {"step": 1}, range(17)),
        (POSE2SIM, range(17), EARLY.format(17), {"step": 1}, range(17)),
    ],
)
def test_any_other_file_needs_the_key_frames(locate, tool, numbers, message, frames, expected):
    with pytest.raises(InputError, match=message):
        locate(tool, numbers)
    assert locate(tool, numbers, frames) == list(expected)


@pytest.mark.parametrize(
    ("tool", "numbers", "frames", "message"),
    [
        *((tool, range(23), None, MISFIT.format(23)) for tool in (OPENPOSE, COCO, METRO, NPZ)),
        (YOLO, [3, 40], None, MISFIT.format(40)),
        (DCPOSE, [3, 39], None, MISFIT.format(40)),
        (DCPOSE, range(N), {"step": 2}, r": \D*20\D+20\D+10\b"),
        # A row for every frame cannot end early.
        (NPZ, range(17), {"step": 1}, r": \D*17\D+20\D+20\b.*NaN"),
        (YOLO, range(1, N + 1), {"first": -1}, r"frames\.first"),
        (("openpose", "{}_rgb.json"), range(N), None, r": .*\b0_rgb"),
    ],
)
def test_a_file_that_does_not_fit_is_refused(locate, tool, numbers, frames, message):
    with pytest.raises(InputError, match=message):
        locate(tool, numbers, frames)


IMAGES = tuple(f"{number:04}" for number in range(1, N + 2) if number != 3)


@pytest.mark.parametrize(
    ("tool", "numbers", "images", "expected"),
    [
        (OPENPOSE_IMAGES, [4, 2], IMAGES, [1, 2]),
        (OPENPOSE_IMAGES, range(1, N + 2), IMAGES, range(N)),
        (YOLO, [3, 5], tuple(f"walk_{number}" for number in range(N)), [3, 5]),
        # The files of a video also fit its extracted images.
        (OPENPOSE, range(N), IMAGES, range(N)),
    ],
)
def test_a_file_belongs_to_the_image_with_its_name(locate, tool, numbers, images, expected):
    assert locate(tool, numbers, images=images) == list(expected)


def test_a_file_whose_image_was_taken_out_of_the_folder_has_no_frame():
    frames = Timeline(video(N, images=IMAGES)).locate_names("a", ["0003", *IMAGES], None)
    assert frames.tolist() == [-1, *range(N)]


def test_files_that_are_numbered_unlike_the_images_are_refused(locate):
    with pytest.raises(InputError, match=r": .*\b0000\b.*\b0020\b"):
        locate(OPENPOSE_IMAGES, range(N), images=IMAGES)


def test_our_own_coco_file_may_have_any_part_of_the_video(tmp_path):
    joints, time = squats(1)
    person = filmed(joints[:4], time[:4])
    header = video(100, person.header.video.size)
    write_coco(tmp_path / "a.json", changed(person, header=header.select(range(11, 31, 5))))
    assert read("coco", header, file=tmp_path / "a.json").frames.tolist() == [11, 16, 21, 26]
