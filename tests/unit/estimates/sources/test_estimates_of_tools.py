"""Files in tests/estimates, which each tool's own code has written from the same made-up joints.

Two people are in a video of four frames: the first in frames 0, 1 and 3, the second in 1 and 3.
"""

import json
import pickle
from pathlib import Path

import numpy as np
import pytest
from given_people import read, video

from flowpose.errors import InputError
from flowpose.geometry.skeletons import COCO_17

ESTIMATES = Path(__file__).parents[3] / "estimates"
PEOPLE = [(0, 0), (1, 0), (1, 1), (3, 0), (3, 1)]


def joints(frame, person):
    """Joint number j, px."""
    j = np.arange(17)
    return np.column_stack([100 + 200 * person + 5 * j + 2 * frame, 50 + 20 * j])


def load(format, path, n_frames=4):
    key = "folder" if format == "ultralytics" else "file"
    return read(format, video(n_frames), **{key: ESTIMATES / path})


@pytest.mark.parametrize(
    ("format", "name"),
    [
        # Ultralytics 8.4.190: `Results.save_txt` with track ids, `Results.to_json`.
        ("ultralytics", "ultralytics_txt"),
        ("ultralytics", "ultralytics_json"),
        # MMPose 1.3.2: `Pose2DInferencer` on a video, `CocoMetric.results2json`.
        ("mmpose", "mmpose.json"),
        ("coco", "coco.keypoints.json"),
        # sleap-io 0.9.5: `save_coco`.
        ("coco", "coco_annotations.json"),
        # `to_netcdf` of movement 0.17.0 with a frame rate, and of 0.15.0 without.
        ("movement", "movement.nc"),
        ("movement", "movement_0.15.nc"),
    ],
)
def test_all_people_are_read_with_their_frame_numbers(format, name):
    people = load(format, name)
    confidence, skeleton = people.confidence, people.skeleton
    assert people.frames.tolist() == [frame for frame, _ in PEOPLE]
    np.testing.assert_allclose(people.joints_2d, [joints(*person) for person in PEOPLE], atol=1e-3)
    has_visibility_flags = name == "coco_annotations.json"
    expected_confidence = np.ones(17) if has_visibility_flags else np.linspace(0.98, 0.34, 17)
    np.testing.assert_allclose(confidence, np.tile(expected_confidence, (5, 1)), atol=1e-6)
    assert skeleton.joints == COCO_17.joints and skeleton.midpoints == COCO_17.midpoints


@pytest.mark.parametrize(
    ("format", "name", "ids"),
    [
        ("ultralytics", "ultralytics_txt", ["1", "2"]),
        ("ultralytics", "ultralytics_json", ["1", "2"]),
        ("mmpose", "mmpose.json", ["", ""]),
        ("coco", "coco.keypoints.json", ["", ""]),
        ("movement", "movement.nc", ["anna", "ben"]),
        ("phalp", "phalp.pkl", ["1", "2"]),
    ],
)
def test_the_ids_are_those_that_the_tool_has_written(format, name, ids):
    assert load(format, name).tool_ids.tolist() == [ids[person] for _, person in PEOPLE]


def test_phalp_gives_the_poses_and_the_2d_joints_of_everybody():
    """Made like the end of `PHALP.track` at commit b41f606, with joblib 1.6.0.

    In frame 2 it keeps both tracks, though nobody is detected.
    """
    people = load("phalp", "phalp.pkl")
    assert people.frames.tolist() == [frame for frame, _ in PEOPLE] and people.axes == "crop"
    expected = np.array([joints(*person)[:14] for person in PEOPLE])
    np.testing.assert_allclose(people.joints_2d, expected, atol=1e-3)
    np.testing.assert_allclose(people.joints_3d[..., :2], expected / 200 - 1, atol=1e-6)


def test_demo_scripts_of_mmpose_count_from_one(tmp_path):
    content = json.loads((ESTIMATES / "mmpose.json").read_text())
    content = [{**frame, "frame_id": frame["frame_id"] + 1} for frame in content]
    (tmp_path / "demo.json").write_text(json.dumps({"meta_info": {}, "instance_info": content}))
    assert load("mmpose", tmp_path / "demo.json").frames.tolist() == [frame for frame, _ in PEOPLE]


def test_annotations_of_coco_give_the_image_size(tmp_path):
    """So that those of a smaller copy of the video are refused."""
    content = json.loads((ESTIMATES / "coco_annotations.json").read_text())
    for image in content["images"]:
        image |= {"width": 160, "height": 120}
    (tmp_path / "small.json").write_text(json.dumps(content))
    with pytest.raises(InputError, match=r"small\.json: .*160 x 120.*640 x 480"):
        load("coco", tmp_path / "small.json")
    content["images"][0]["width"] = 320
    (tmp_path / "small.json").write_text(json.dumps(content))
    with pytest.raises(InputError, match=r"small\.json: images: "):
        load("coco", tmp_path / "small.json")


@pytest.mark.parametrize(
    ("format", "name", "content", "message"),
    [
        ("ultralytics", "a_1.txt", "0 0.5 0.5 0.1 0.1", r"a_1.txt: line 1: \D*56\D+58\D+5\b"),
        ("ultralytics", "a_1.txt", "a cat", "a_1.txt: .*Ultralytics"),
        ("ultralytics", "a_1.txt", "", r": \D*1 file"),
        ("ultralytics", "a_1.json", '[{"name": "dog"}]', "a_1.json: .*Ultralytics.*KeyError"),
        ("ultralytics", "a_1.csv", "", r"\*\.txt.*\*\.json"),
        ("mmpose", "a.json", '[{"keypoints": [[1, 2]]}]', "a.json: .*MMPose.*KeyError"),
        ("mmpose", "a.json", "[]", r"a.json: \D*0 frames"),
        (
            "mmpose",
            "a.json",
            '[{"frame_id": 0, "instances": [{"keypoints": [[1, 2, 3]], "keypoint_scores": [1]}]}]',
            r"a.json: .*2D.*\(1, 3\)",
        ),
        (
            "mmpose",
            "a.json",
            '[{"frame_id": 0, "instances": [{"keypoints": [[1, 2]], "keypoint_scores": [1]}]}]',
            r"a.json: .*17, 26, 133.*\(1, 2\)",
        ),
        ("coco", "a.json", '{"info": {}}', "a.json: .*COCO.*KeyError"),
        ("coco", "a.json", "[]", "a.json: .*people"),
        ("coco", "a.json", '[{"image_id": 1, "keypoints": [1, 2]}]', "ValueError.* reshape"),
        ("movement", "a.nc", "CDF", "a.nc: .*netCDF4"),
        ("phalp", "a.pkl", "", "a.pkl: .*joblib"),
        ("phalp", "a.pkl", pickle.dumps({"a": {"time": 0}}), "a.pkl: .*PHALP.*KeyError"),
        ("phalp", "a.pkl", pickle.dumps(Path("a")), "a.pkl: .*pathlib"),
    ],
)
def test_malformed_files_are_named(tmp_path, format, name, content, message):
    file = tmp_path / name
    file.write_bytes(content if isinstance(content, bytes) else content.encode())
    with pytest.raises(InputError, match=f"{tmp_path}.*{message}"):
        load(format, tmp_path if format == "ultralytics" else file)
