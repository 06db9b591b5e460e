"""What CVAT, Roboflow, YOLO and Pose2Sim write without any unusual setting."""

import json

import numpy as np
import pytest
from given_people import read, video

from flowpose.errors import InputError
from flowpose.estimates.sources.files import read_files
from flowpose.geometry.skeletons import COCO_17
from flowpose.labels.assemble_truth import read_labels

N = 6
VIDEO = video(N)
NAMES = list(COCO_17.joints)
POINTS = np.c_[100 + 5 * np.arange(17), 50 + 20 * np.arange(17)] + np.arange(N)[:, None, None]


def flatten(points, score=2):
    return np.insert(points.astype(float), 2, score, axis=1).ravel().tolist()


def write_coco(path, images, categories=(NAMES,)):
    """`images` has the points of each category, counted from 1, by the name of the image."""
    content = {
        # Roboflow lists the project as a first category.
        "categories": [
            {"id": 0},
            *({"id": n, "keypoints": k} for n, k in enumerate(categories, 1)),
        ],
        "images": [{"id": n, "file_name": name} for n, name in enumerate(images)],
        "annotations": [
            {"image_id": n, "category_id": category, "keypoints": flatten(points)}
            for n, shown in enumerate(images.values())
            for category, points in shown.items()
        ],
    }
    path.write_text(json.dumps(content))
    return {"format": "coco", "file": path}


def assert_read(source, frames=range(N), header=VIDEO, name="videos/walk.mp4"):
    people = read_files({"keypoints": source}, header, name)["keypoints"]
    assert people.frames.tolist() == list(frames)
    np.testing.assert_allclose(people.joints_2d, POINTS[list(frames)], atol=1e-3)


def test_only_the_categories_of_people_count_each_in_its_own_order(tmp_path):
    images = {
        f"frame_{t:06}.png": {3: POINTS[t, :2]}
        | ({1: POINTS[t]} if t < 3 else {2: POINTS[t, ::-1]})
        for t in range(N)
    }
    categories = NAMES, NAMES[::-1], ["head", "handle"], NAMES[5:]
    source = write_coco(tmp_path / "a.json", images, categories)
    assert_read(source)
    np.testing.assert_allclose(read_labels(source, VIDEO).joints_2d, POINTS)


@pytest.mark.parametrize(
    ("pattern", "stems"),
    [
        ("frame_{:06}.PNG", None),
        ("walk_mp4-{:04}_jpg.rf.1f3a9.jpg", None),
        ("{}b_png.rf.Xy12.jpg", "{}b"),
        ("{}b_png.rf.Xy12.jpg", "{}b_png.rf.Xy12"),
        ("images\\{}b.png", "{}b"),
    ],
)
def test_a_shuffled_part_of_the_frames_is_placed_by_its_names(tmp_path, pattern, stems):
    source = write_coco(
        tmp_path / "a.json", {pattern.format(t): {1: POINTS[t]} for t in (4, 1, 5, 2)}
    )
    header = video(N, images=tuple(f"{stems.format(t)}.jpg" for t in range(N)) if stems else ())
    assert_read(source, [1, 2, 4, 5], header)


def test_a_project_of_two_videos(tmp_path):
    images = {
        f"{name}_mp4-{t:04}_jpg.rf.a{t}.jpg": {1: POINTS[t] + shift}
        for name, shift in [("run", 90), ("my-walk", 0)]
        for t in range(N)
    }
    source = write_coco(tmp_path / "a.json", images)
    assert_read(source, name="my walk.mp4")
    np.testing.assert_allclose(read_labels(source | {"video": "my-walk"}, VIDEO).joints_2d, POINTS)
    for keys in {}, {"video": "jump"}:
        with pytest.raises(InputError, match="`video`") as error:
            read_labels(source | keys, VIDEO)
        assert "my-walk, run" in str(error.value)


def write_yolo(path, points, score=0.9, copies=1):
    line = " ".join(map(str, [0, 0.5, 0.5, 0.2, 0.8, *flatten(points / (640, 480), score)]))
    path.write_text(f"{line}\n" * copies)


def test_yolo_has_run_twice_on_a_folder_of_videos(tmp_path):
    for t in range(N):
        write_yolo(tmp_path / f"walk_{t + 1}.txt", POINTS[t], copies=2)
        write_yolo(tmp_path / f"walk_2_{t + 1}.txt", POINTS[t] + 90)
    (tmp_path / "classes.txt").write_text("person\n")
    source = {"format": "ultralytics", "folder": tmp_path}
    assert_read(source)
    assert_read(source | {"video": "walk.mp4"}, name="walk_2.mp4")


def test_yolo_files_of_a_labelling_tool_have_flags(tmp_path):
    for t in range(N):
        write_yolo(tmp_path / f"walk_mp4-{t:04}_jpg.rf.a{t}.txt", POINTS[t], score=2)
    assert_read({"format": "ultralytics", "folder": tmp_path})


@pytest.mark.parametrize(("n_joints", "score"), [(17, 0.8), (133, 6.5)])
def test_the_models_of_pose2sim(tmp_path, n_joints, score):
    for t in range(N):
        points = np.pad(POINTS[t], [(0, n_joints - 17), (0, 0)], constant_values=9)
        people = [{}, {"person_id": [-1], "pose_keypoints_2d": flatten(points, score)}]
        (tmp_path / f"cam01_{t:06}.json").write_text(json.dumps({"people": people}))
    np.testing.assert_allclose(read("openpose", VIDEO, folder=tmp_path).joints_2d, POINTS)
