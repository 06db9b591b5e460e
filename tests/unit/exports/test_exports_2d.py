"""COCO, OpenPose, and flows as .flo and KITTI's PNG."""

import json
from dataclasses import replace

import cv2
import numpy as np
import pytest
from pose_files import INDEX, write_pose_files
from pose_format.utils.openpose import load_openpose_directory
from puppet import changed

from flowpose.estimates.sources.coco import read_coco
from flowpose.estimates.sources.keypoints import BODY_25, read_openpose
from flowpose.exports.flow_formats import _encode_kitti, export_flow
from flowpose.exports.pose_formats import (
    write_coco,
    write_openpose,
)
from flowpose.flow.flow_folder import read_true_flow
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.skeletons import METRO_14, convert_joints
from flowpose.io.joints.timeline import Timeline
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.hashes import hash_file
from flowpose.people.person import read_person

HEIGHT = 12
WIDTH = 20


@pytest.fixture
def exported(tmp_path, walk, provenance):
    return read_person(*write_pose_files(tmp_path, walk, provenance, missing=(2,)))


def read_back(reader, path, video):
    time = np.arange(video.n_frames) / video.fps
    return reader(path, Timeline(FramesHeader.for_all_frames(video, time)))


def test_openpose_is_what_our_reader_reads(tmp_path, exported):
    write_openpose(tmp_path / "openpose", exported)
    detections = read_back(read_openpose, tmp_path / "openpose", exported.header.video)
    assert detections.skeleton == BODY_25
    # Nobody where the pose was interpolated.
    assert detections.frames.tolist() == [*range(1, 7), *range(16, 27)]
    joints = exported.joints_2d[exported.estimated]
    points = detections.joints_2d[np.isin(detections.frames, INDEX)]
    reloaded = convert_joints(points, BODY_25, METRO_14)
    # BODY_25 has no head.
    np.testing.assert_allclose(reloaded[:, :13], joints[:, :13], atol=6e-4)
    hips = joints[:, [2, 3]].mean(1)
    np.testing.assert_allclose(points[:, BODY_25.index["mid_hip"]], hips, atol=6e-4)
    detected = {
        joint for joint, c in zip(BODY_25.joints, detections.confidence[0], strict=True) if c
    }
    assert detected == {*METRO_14.joints[:13], "mid_hip"}
    assert set(np.unique(detections.confidence)) == {0, 1}


def test_pose_format_reads_openpose(tmp_path, exported):
    write_openpose(tmp_path / "openpose", exported)
    loaded = load_openpose_directory(str(tmp_path / "openpose"))
    points, confidence = loaded.body.data[:, 0], loaded.body.confidence[:, 0]
    assert np.flatnonzero(confidence.any(1)).tolist() == [*range(1, 7), *range(16, 27)]
    wrist = points[INDEX[exported.estimated], loaded.header.components[0].points.index("LWrist")]
    expected = exported.joints_2d[exported.estimated, METRO_14.index["l_wrist"]]
    np.testing.assert_allclose(wrist.filled(np.nan), expected, atol=1e-3)
    # The face and the hands follow the body.
    assert confidence.shape == (30, 137) and not confidence[:, len(BODY_25) :].any()


def test_openpose_has_a_file_for_every_frame_of_the_video(tmp_path, exported):
    """The person moves to the right by 2 px in each frame."""
    joints = exported.joints_2d
    joints[:] = joints[0] + INDEX[:, None, None] * [2, 0]
    write_openpose(tmp_path / "openpose", exported)
    names = sorted(path.name for path in (tmp_path / "openpose").iterdir())
    assert names == [f"pose_{frame:012}_keypoints.json" for frame in range(30)]
    detections = read_back(read_openpose, tmp_path / "openpose", exported.header.video)
    x = detections.joints_2d[:, BODY_25.index["neck"], 0]
    np.testing.assert_allclose(x - x[0], 2 * (detections.frames - 1), atol=2e-3)


@pytest.mark.parametrize(
    "filenames", [(), tuple(f"{n:06}.jpg" for n in range(1, 31))], ids=["video", "images from 1"]
)
def test_our_reader_finds_the_frames_of_a_coco_file_that_begins_late(tmp_path, exported, filenames):
    video = replace(exported.header.video, filenames=filenames)
    header = replace(exported.header, index=INDEX + 3, video=video)
    write_coco(tmp_path / "pose.coco.json", changed(exported, header=header))
    detections = read_back(read_coco, tmp_path / "pose.coco.json", video)
    assert detections.frames.tolist() == [4, 9, 19, 24, 29]


@pytest.mark.slow
@pytest.mark.parametrize("pattern", ["f{:03}.jpg", "Übung v1.2 ({}).JPEG", "{}.tiff"])
def test_the_images_of_a_folder_keep_their_names(tmp_path, exported, pattern):
    """The names count from 101. The person's shot has the frames 0 to 27."""
    names = tuple(pattern.format(101 + frame) for frame in range(30))
    video = replace(exported.header.video, filenames=names, cuts=(28,))
    person = changed(exported, header=replace(exported.header, video=video))
    write_coco(tmp_path / "pose.coco.json", person)
    images = json.loads((tmp_path / "pose.coco.json").read_text())["images"]
    assert [image["file_name"] for image in images] == [names[frame] for frame in INDEX]
    write_openpose(tmp_path / "openpose", person)
    expected = {f"{name.rpartition('.')[0]}_keypoints.json" for name in names[:28]}
    assert {path.name for path in (tmp_path / "openpose").iterdir()} == expected
    detections = read_back(read_openpose, tmp_path / "openpose", video)
    assert detections.frames.tolist() == [*range(1, 7), *range(16, 27)]


def test_images_that_differ_only_in_the_suffix_share_no_file_of_openpose(tmp_path, exported):
    names = tuple(f"{n}.{suffix}" for n in range(15) for suffix in ("jpg", "png"))
    header = replace(exported.header, video=replace(exported.header.video, filenames=names))
    write_openpose(tmp_path / "openpose", changed(exported, header=header))
    assert len(list((tmp_path / "openpose").iterdir())) == 30


def test_pycocotools_finds_and_draws_the_people(tmp_path, exported):
    from matplotlib import pyplot as plt
    from pycocotools.coco import COCO

    write_coco(tmp_path / "pose.coco.json", exported)
    coco = COCO(tmp_path / "pose.coco.json")
    ids = coco.getCatIds(catNms=["person"], supNms=["person"])
    (annotation,) = coco.loadAnns(coco.getAnnIds(imgIds=[1], catIds=ids))
    figure = plt.figure()
    coco.showAnns([annotation])
    bones = [line.get_xydata() for line in figure.gca().lines if line.get_marker() == "None"]
    plt.close(figure)
    # The person has no face, which leaves 12 of COCO's 19 lines.
    assert len(coco.cats[1]["skeleton"]) == 19 and len(bones) == 12
    shank = exported.joints_2d[0, [METRO_14.index["l_ankle"], METRO_14.index["l_knee"]]]
    np.testing.assert_allclose(bones[0], shank, atol=1e-3)


def test_coco_has_one_annotation_per_frame(tmp_path, exported):
    write_coco(tmp_path / "pose.coco.json", exported)
    content = json.loads((tmp_path / "pose.coco.json").read_text())
    assert [image["id"] for image in content["images"]] == INDEX.tolist()
    assert {(image["width"], image["height"]) for image in content["images"]} == {(640, 480)}
    assert [a["image_id"] for a in content["annotations"]] == [1, 6, 16, 21, 26]
    (category,) = content["categories"]
    # The published order.
    assert category["keypoints"][:7] == [
        *("nose", "left_eye", "right_eye", "left_ear", "right_ear"),
        *("left_shoulder", "right_shoulder"),
    ]
    assert category["keypoints"][-2:] == ["left_ankle", "right_ankle"]
    for annotation, t in zip(content["annotations"], (0, 1, 3, 4, 5), strict=True):
        rows = np.reshape(annotation["keypoints"], (17, 3))
        assert rows[:5].tolist() == [[0, 0, 0]] * 5 and set(rows[5:, 2]) == {2}
        assert annotation["num_keypoints"] == 12
        for name, row in zip(category["keypoints"][5:], rows[5:], strict=True):
            side, _, joint = name.partition("_")
            expected = exported.joints_2d[t, METRO_14.index[f"{side[0]}_{joint}"]]
            np.testing.assert_allclose(row[:2], expected, atol=6e-4)
        x, y, width, height = annotation["bbox"]
        assert x == rows[5:, 0].min() and y == rows[5:, 1].min()
        assert width == pytest.approx(np.ptp(rows[5:, 0]), abs=2e-3)
        assert annotation["area"] == pytest.approx(width * height, rel=1e-3)


def test_no_coco_annotation_has_the_number_0(tmp_path, exported):
    """COCO's evaluation treats the id 0 as no annotation."""
    header = replace(exported.header, index=INDEX - 1)
    write_coco(tmp_path / "pose.coco.json", changed(exported, header=header))
    content = json.loads((tmp_path / "pose.coco.json").read_text())
    ids = {annotation["id"] for annotation in content["annotations"]}
    assert content["images"][0]["id"] == 0 and len(ids) == 5 and min(ids) > 0


def test_joints_outside_the_image_are_not_labelled(tmp_path, exported):
    """In frame 1, only the right wrist is in the image, in its corner. In frame 6, no joint is."""
    joints = exported.joints_2d
    joints[:2] = [-1, 700]
    joints[0, METRO_14.index["r_wrist"]] = [639.4, -0.4]
    write_coco(tmp_path / "pose.coco.json", exported)
    content = json.loads((tmp_path / "pose.coco.json").read_text())
    assert [a["image_id"] for a in content["annotations"]] == [1, 16, 21, 26]
    first = content["annotations"][0]
    rows = np.reshape(first["keypoints"], (17, 3))
    wrist = content["categories"][0]["keypoints"].index("right_wrist")
    assert rows[wrist].tolist() == [639.4, -0.4, 2] and first["num_keypoints"] == 1
    assert not np.delete(rows, wrist, 0).any()
    assert (first["bbox"], first["area"]) == ([639.4, -0.4, 0, 0], 0)

    write_openpose(tmp_path / "openpose", exported)
    detections = read_back(read_openpose, tmp_path / "openpose", exported.header.video)
    assert detections.frames.tolist() == [1, *range(16, 27)]
    wrist = BODY_25.index["r_wrist"]
    assert (
        detections.confidence[0, wrist] == 1
        and not np.delete(detections.confidence[0], wrist).any()
    )
    (person,) = json.loads((tmp_path / "openpose/pose_000000000001_keypoints.json").read_text())[
        "people"
    ]
    rows = np.reshape(person["pose_keypoints_2d"], (25, 3))
    assert not np.delete(rows, wrist, 0).any()


HEADER = FramesHeader(
    np.array([3, 9, 15]),
    np.array([0.1, 0.3, 0.5]),
    VideoInfo((WIDTH, HEIGHT), 30.0, 20),
    CropTransform((0, 0, WIDTH, HEIGHT)),
)


@pytest.fixture
def flows(tmp_path, provenance, rng):
    """A flow file of two fields in 64ths of px, and the fields."""
    fields = np.rint(rng.uniform(-30, 30, (2, HEIGHT, WIDTH, 2)) * 64).astype(np.float32) / 64
    path = tmp_path / "flow_2.h5"
    write_flows(path, fields, provenance)
    with open_flows(path) as reader:
        yield reader, fields


def read_kitti(path):
    """Decode like KITTI's own tools: (value - 2^15) / 64."""
    _, y, x = np.moveaxis(cv2.imread(str(path), cv2.IMREAD_UNCHANGED).astype(np.float64), -1, 0)
    return (np.stack([x, y], -1) - 2**15) / 64


READERS = {"flo": lambda path: cv2.readOpticalFlow(str(path)), "kitti": read_kitti}


@pytest.mark.parametrize("file_format", READERS)
def test_flow_is_what_opencv_and_our_reader_read(tmp_path, flows, file_format):
    reader, fields = flows
    folder = tmp_path / "flow"
    folder.mkdir()
    (folder / "of_another_run.flo").touch()
    export_flow(folder, list(reader), HEADER, file_format)
    suffix = ".flo" if file_format == "flo" else ".png"
    names = [f"000003_000009{suffix}", f"000009_000015{suffix}"]
    assert sorted(path.name for path in tmp_path.glob("*flow*/*")) == [*names, "pixels.csv"]
    for name, field in zip(names, fields, strict=True):
        np.testing.assert_array_equal(READERS[file_format](folder / name), field)
    reloaded = [flow for flow, *_ in read_true_flow(folder).iter_pairs(HEADER)]
    np.testing.assert_array_equal(reloaded, fields)


def test_the_hash_of_a_folder_depends_on_names_and_contents(tmp_path):
    """Snakemake's timestamp does not count."""
    (tmp_path / "0.flo").write_bytes(b"one")
    (tmp_path / "1.flo").write_bytes(b"two")
    digests = [hash_file(tmp_path)]
    (tmp_path / ".snakemake_timestamp").touch()
    assert hash_file(tmp_path) == digests[0]
    (tmp_path / "1.flo").write_bytes(b"2")
    digests.append(hash_file(tmp_path))
    (tmp_path / "1.flo").rename(tmp_path / "2.flo")
    digests.append(hash_file(tmp_path))
    (tmp_path / "2.flo").unlink()
    digests.append(hash_file(tmp_path))
    assert len(set(digests)) == 4


def test_kitti_marks_overflowing_flow_as_invalid(tmp_path):
    flow = np.zeros((HEIGHT, WIDTH, 2), np.float32)
    flow[0, 0, 1], flow[0, 1, 0], flow[0, 2] = 512, -513, (-512, 511.98)
    (tmp_path / "flow.png").write_bytes(_encode_kitti(flow))
    stored = cv2.imread(str(tmp_path / "flow.png"), cv2.IMREAD_UNCHANGED)
    assert stored.dtype == np.uint16 and np.argwhere(stored[..., 0] == 0).tolist() == [
        [0, 0],
        [0, 1],
    ]
    np.testing.assert_allclose(
        read_kitti(tmp_path / "flow.png")[0, 2], [-512, 511.98], atol=1 / 128
    )


def test_a_failed_export_leaves_the_old_folder(tmp_path, flows, monkeypatch):
    reader, _ = flows
    (tmp_path / "flow").mkdir()
    (tmp_path / "flow" / "old.flo").touch()

    def encode(_):
        raise OSError("no")

    monkeypatch.setattr("flowpose.exports.flow_formats._encode_flo", encode)
    with pytest.raises(OSError, match="no"):
        export_flow(tmp_path / "flow", list(reader), HEADER, "flo")
    assert [path.name for path in tmp_path.glob("*flow*/*")] == ["old.flo"]
