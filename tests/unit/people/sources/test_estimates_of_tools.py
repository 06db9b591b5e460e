"""Files in tests/estimates, which each tool's own code has written from the same made-up joints.

Two people are in a video of four frames: the first in frames 0, 1 and 3, the second in 1 and 3.
"""

import json
import pickle
from pathlib import Path

import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.geometry.frames import VideoInfo
from flowpose.geometry.skeletons import COCO_17, find_skeleton
from flowpose.people.sources.keypoints import (
    read_coco,
    read_mmpose,
    read_movement,
    read_ultralytics,
)
from flowpose.people.sources.poses import read_phalp_detections, read_phalp_joints, read_trc
from flowpose.types.estimates import align_to_video

ESTIMATES = Path(__file__).parents[3] / "estimates"
SIZE = 640, 480
PEOPLE = [(0, 0), (1, 0), (1, 1), (3, 0), (3, 1)]


def joints(frame, person):
    """Joint number j, px."""
    j = np.arange(17)
    return np.column_stack([100 + 200 * person + 5 * j + 2 * frame, 50 + 20 * j])


def read(reader, name, n_frames=4):
    """The detections of a file or folder, without rows in which nobody was detected."""
    detections = align_to_video(reader(ESTIMATES / name), VideoInfo(SIZE, 30, n_frames))
    has_person = detections.detected.any(1)
    return (
        detections.frames[has_person].tolist(),
        detections.points[has_person],
        detections.confidence[has_person],
        detections.skeleton,
    )


@pytest.mark.parametrize(
    ("reader", "name"),
    [
        # Ultralytics 8.4.190: `Results.save_txt` with track ids, `Results.to_json`.
        (read_ultralytics, "ultralytics_txt"),
        (read_ultralytics, "ultralytics_json"),
        # MMPose 1.3.2: `Pose2DInferencer` on a video, `CocoMetric.results2json`.
        (read_mmpose, "mmpose.json"),
        (read_coco, "coco.keypoints.json"),
        # sleap-io 0.9.5: `save_coco`.
        (read_coco, "coco_annotations.json"),
        # `to_netcdf` of movement 0.17.0 with a frame rate, and of 0.15.0 without.
        (read_movement, "movement.nc"),
        (read_movement, "movement_0.15.nc"),
    ],
)
def test_all_people_are_read_with_their_frame_numbers(reader, name):
    frames, points, confidence, skeleton = read(reader, name)
    assert frames == [frame for frame, _ in PEOPLE]
    np.testing.assert_allclose(points, [joints(*person) for person in PEOPLE], atol=1e-3)
    has_visibility_flags = name == "coco_annotations.json"
    expected_confidence = np.ones(17) if has_visibility_flags else np.linspace(0.98, 0.34, 17)
    np.testing.assert_allclose(confidence, np.tile(expected_confidence, (5, 1)), atol=1e-6)
    assert skeleton.joints == COCO_17.joints and skeleton.midpoints == COCO_17.midpoints


def test_phalp_gives_all_2d_joints_and_the_pose_of_the_longest_track(caplog):
    """Made like the end of `PHALP.track` at commit b41f606, with joblib 1.6.0.

    In frame 2 it keeps both tracks, though nobody is detected.
    """
    frames, points, _, _ = read(read_phalp_detections, "phalp.pkl")
    assert frames == [frame for frame, _ in PEOPLE]
    expected = np.array([joints(*person)[:14] for person in PEOPLE])
    np.testing.assert_allclose(points, expected, atol=1e-3)
    pose = read_phalp_joints(ESTIMATES / "phalp.pkl")
    assert "2 people, the pose of track 1 is used" in caplog.text
    assert (pose.frames.tolist(), pose.n_frames, pose.image_size) == ([0, 1, 3], 4, SIZE)
    np.testing.assert_allclose(pose.joints_2d, expected[[0, 1, 3]], atol=1e-3)
    np.testing.assert_allclose(pose.points[..., :2], expected[[0, 1, 3]] / 200 - 1, atol=1e-6)


def test_demo_scripts_of_mmpose_count_from_one(tmp_path):
    content = json.loads((ESTIMATES / "mmpose.json").read_text())
    content = [{**frame, "frame_id": frame["frame_id"] + 1} for frame in content]
    (tmp_path / "demo.json").write_text(json.dumps({"meta_info": {}, "instance_info": content}))
    assert read(read_mmpose, tmp_path / "demo.json")[0] == [frame for frame, _ in PEOPLE]


def test_labels_of_a_video_count_from_1_and_those_of_images_have_their_names(tmp_path):
    """Ultralytics writes no file for a frame without people."""
    text = (ESTIMATES / "ultralytics_txt" / "walk_1.txt").read_text()
    for number in (3, 5):
        (tmp_path / f"walk_{number}.txt").write_text(text)
    detections = read_ultralytics(tmp_path)
    assert align_to_video(detections, VideoInfo(SIZE, 30, 100)).frames.tolist() == [2, 4]
    filenames = tuple(f"walk_{number}" for number in range(10))
    assert align_to_video(
        detections, VideoInfo(SIZE, 30, 10, filenames=filenames)
    ).frames.tolist() == [3, 5]
    with pytest.raises(InputError, match="files of 5 frames, but the video has 2 frames"):
        align_to_video(detections, VideoInfo(SIZE, 30, 2))


def test_results_of_coco_may_end_when_the_person_leaves(tmp_path):
    results = [{"image_id": frame, "keypoints": [9, 9, 1] * 17} for frame in range(3)]
    (tmp_path / "results.json").write_text(json.dumps(results))
    detections = read_coco(tmp_path / "results.json")
    assert align_to_video(detections, VideoInfo(SIZE, 30, 100)).frames.tolist() == [0, 1, 2]


def test_annotations_of_coco_give_the_image_size(tmp_path):
    """So that those of a smaller copy of the video are refused."""
    content = json.loads((ESTIMATES / "coco_annotations.json").read_text())
    for image in content["images"]:
        image |= {"width": 160, "height": 120}
    (tmp_path / "small.json").write_text(json.dumps(content))
    assert read_coco(tmp_path / "small.json").image_size == (160, 120)
    content["images"][0]["width"] = 320
    (tmp_path / "small.json").write_text(json.dumps(content))
    with pytest.raises(InputError, match=r"small\.json: images: they have different sizes"):
        read_coco(tmp_path / "small.json")


def test_joint_names_of_other_tools_are_recognised():
    names = ["LeftHip", "rhip", "R_Knee", "left-knee", "ankle_l", "RAnkle", "HEAD", "Toe 2", "köpf"]
    expected = ("l_hip", "rhip", "r_knee", "l_knee", "l_ankle", "r_ankle", "head", "toe_2", "köpf")
    assert find_skeleton(names, "names").joints == expected
    with pytest.raises(InputError, match="names: duplicate name: left_hip, LHip"):
        find_skeleton(["left_hip", "LHip"], "names")


@pytest.mark.parametrize(
    ("reader", "name", "content", "message"),
    [
        (read_ultralytics, "a_1.txt", "0 0.5 0.5 0.1 0.1", "expected 56 to 58 numbers .* found 5"),
        (read_ultralytics, "a_1.txt", "a cat", "not an Ultralytics label file"),
        (read_ultralytics, "a_1.txt", "", "nobody was detected in any of the 1 files"),
        (
            read_ultralytics,
            "a_1.json",
            '[{"name": "dog"}]',
            "not an Ultralytics JSON file: KeyErr",
        ),
        (read_ultralytics, "a_1.csv", "", r"no files \*.txt or \*.json"),
        (
            read_mmpose,
            "a.json",
            '[{"keypoints": [[1, 2]]}]',
            "not an MMPose JSON file for a video: KeyError",
        ),
        (read_mmpose, "a.json", "[]", "nobody was detected in any of the 0 frames"),
        (
            read_mmpose,
            "a.json",
            '[{"frame_id": 0, "instances": [{"keypoints": [[1, 2, 3]], "keypoint_scores": [1]}]}]',
            r"expected 17, 26, 133 joints in 2D, found \(1, 3\)",
        ),
        (
            read_mmpose,
            "a.json",
            '[{"frame_id": 0, "instances": [{"keypoints": [[1, 2]], "keypoint_scores": [1]}]}]',
            r"expected 17, 26, 133 joints in 2D, found \(1, 2\)",
        ),
        (read_coco, "a.json", '{"info": {}}', "not a JSON file of COCO keypoints: KeyError"),
        (read_coco, "a.json", "[]", "there are no people in it"),
        (read_coco, "a.json", '[{"image_id": 1, "keypoints": [1, 2]}]', "ValueError.* reshape"),
        (read_movement, "a.nc", "CDF", "not a netCDF4 pose file from the movement package"),
        (read_phalp_detections, "a.pkl", "", "not a readable joblib file"),
        (
            read_phalp_detections,
            "a.pkl",
            pickle.dumps({"a": {"time": 0}}),
            "not a PHALP result file: KeyError",
        ),
        (
            read_phalp_detections,
            "a.pkl",
            pickle.dumps(Path("a")),
            "refused: the file references pathlib",
        ),
    ],
)
def test_malformed_files_are_named(tmp_path, reader, name, content, message):
    file = tmp_path / name
    file.write_bytes(content if isinstance(content, bytes) else content.encode())
    with pytest.raises(InputError, match=f"{tmp_path}.*{message}"):
        reader(tmp_path if reader is read_ultralytics else file)


def test_trc_markers_are_in_m_and_empty_cells_and_zeros_are_nan(tmp_path):
    header = "PathFileType,4\nDataRate,Units\n30,mm\nFrame#,Time,LHip,,,RHip,,\n,,X1,Y1,Z1\n\n"
    rows = "1,0,1000,2000,0,,,\n2,0.1,0,0,0,,,\n3,0.2,0,0,0,500,0,0\n"
    (tmp_path / "a.trc").write_text((header + rows).replace(",", "\t"))
    pose = read_trc(tmp_path / "a.trc")
    assert (pose.frames.tolist(), pose.n_frames) == ([0, 2], 3)
    assert pose.skeleton.joints == ("l_hip", "r_hip")
    missing = [np.nan] * 3
    np.testing.assert_allclose(pose.points, [[[1, 2, 0], missing], [missing, [0.5, 0, 0]]])
    (tmp_path / "a.trc").write_text("PathFileType")
    with pytest.raises(InputError, match="not markers in TRC"):
        read_trc(tmp_path / "a.trc")
