"""The IDs that another tool has given to its people, and the fields that only look like IDs."""

import itertools
import json
import re
from collections import defaultdict
from dataclasses import replace

import numpy as np
import pytest
from given_people import from_arrays, read, video

from flowpose.errors import InputError
from flowpose.estimates.assemble_estimates import assemble_estimates
from flowpose.estimates.sources.coco import COCO_INFO
from flowpose.estimates.sources.files import select_output
from flowpose.estimates.sources.metro_dcpose import DCPOSE_17
from flowpose.estimates.sources.model import run_pose_model
from flowpose.frames.video.image_array import ImageArray
from flowpose.geometry.skeletons import BODY_25, COCO_17, METRO_14, convert_joints
from flowpose.io.storage.people_file import read_groups, write_people
from flowpose.settings import VideoSettings

N, SIZE = 40, (1600, 900)
HEADER, T = video(N, SIZE), np.arange(N)
# Two people of one size meet in frame 20, and turn back at once. Boxes alone would swap them.
LEFT, RIGHT = 798 - 12 * np.abs(T - 20), 802 + 12 * np.abs(T - 20)


@pytest.fixture
def draw(body):
    """Makes the keypoints (px) of a figure whose hips are in this column."""
    return lambda x: 200 * body[:, :2] + [x, 450]


@pytest.fixture
def load(draw):
    """Reads rows of (frame, x, ID). Returns each person's ID and their x by frame, by number."""

    def load(rows, header=HEADER):
        frames, xs, ids = zip(*rows, strict=True)
        points = np.array([draw(x) for x in xs])
        return describe(from_arrays("a.json", header, frames, ids=ids, joints_2d=points))

    return load


def describe(people):
    found = []
    for number in range(1, people.count + 1):
        own = people.select_person(number)
        knees = convert_joints(own.joints_2d, own.skeleton, METRO_14)[:, [1, 4], 0].mean(1)
        found.append(
            (people.get_tool_id(number), dict(zip(own.frames, knees.round(), strict=True)))
        )
    return found


def track(xs, tool_id, frames=T):
    return [(t, np.broadcast_to(xs, N)[t], tool_id) for t in frames]


def path(xs, frames=T):
    return {t: x for t, x, _ in track(xs, None, frames)}


def write(format, folder, rows, draw):
    """Write rows of (frame, x, ID) with the BOM that Windows' editors add. Return the keys."""
    name, _, variant = format.partition(" ")
    skeleton = {"openpose": BODY_25, "dcpose": DCPOSE_17}.get(name, COCO_17)
    frames = {t: [] for t in range(N)}
    for t, x, tool_id in rows:
        points = np.nan_to_num(convert_joints(draw(x), METRO_14, skeleton))
        frames[t].append((np.column_stack([points, points.any(1)]), tool_id))

    def entry(t, k, tool_id):
        x, y, scores = k.T.tolist()
        coco = {"image_id": t, "keypoints": k.ravel().tolist(), "note": "Łucja"}
        line = [0, 0.5, 0.5, 0.1, 0.1, *(k / [*SIZE, 1]).ravel()]
        return {
            "coco": coco | {"track_id": tool_id},
            "coco alphapose": coco | {"idx": tool_id},
            "coco cvat": coco | {"attributes": {"track_id": tool_id}},
            "dcpose": {"image_path": f"{t}.jpg", "keypoints": k.tolist(), "track_id": tool_id},
            "mmpose": {
                "keypoints": k[:, :2].tolist(),
                "keypoint_scores": scores,
                "track_id": tool_id,
            },
            "openpose": {"person_id": [tool_id], "pose_keypoints_2d": coco["keypoints"]},
            "ultralytics json": {
                "track_id": tool_id,
                "keypoints": {"x": x, "y": y, "visible": scores},
            },
            "ultralytics txt": [*line, tool_id],
            "ultralytics conf": [*line, 0.9, tool_id],
            "ultralytics untracked": [*line, 1 if t == 3 else 0.9],
        }[format]

    entries = {t: [entry(t, *person) for person in people] for t, people in frames.items()}
    flat = [item for items in entries.values() for item in items]
    if name == "openpose":
        files = {f"a_{t:012}_keypoints.json": {"people": items} for t, items in entries.items()}
    elif variant == "json":
        files = {f"{t}.json": items for t, items in entries.items()}
    elif name == "ultralytics":
        files = {f"a_{t + 1}.txt": items for t, items in entries.items()}
    else:
        by_frame = [{"frame_id": t, "instances": items} for t, items in entries.items()]
        files = {"a.json": {"coco": flat, "dcpose": {"Info": flat}, "mmpose": by_frame}[name]}
    for file, content in files.items():
        if file.endswith(".txt"):
            text = "\n".join(" ".join(map(str, line)) for line in content)
        else:
            text = json.dumps(content, ensure_ascii=False)
        (folder / file).write_text(text, encoding="utf-8-sig")
    return {
        "format": name,
        **({"file": folder / "a.json"} if len(files) == 1 else {"folder": folder}),
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    "format",
    [
        *("coco", "coco alphapose", "coco cvat", "dcpose", "mmpose", "openpose"),
        *("ultralytics json", "ultralytics txt", "ultralytics conf"),
    ],
)
def test_people_who_meet_and_turn_back_keep_their_ids(format, tmp_path, draw, caplog):
    keys = write(format, tmp_path, track(LEFT, 7) + track(RIGHT, 0), draw)
    assert dict(describe(read(header=HEADER, **keys))) == {"7": path(LEFT), "0": path(RIGHT)}
    assert not caplog.messages


def test_our_own_coco_export_of_another_video_is_refused(tmp_path, draw, caplog):
    keypoints = np.insert(np.nan_to_num(convert_joints(draw(800), METRO_14, COCO_17)), 2, 1, axis=1)
    content = {
        "info": COCO_INFO | {"video_fingerprint": "cam1"},
        "images": [{"id": 0, "file_name": "0.png"}],
        "annotations": [{"image_id": 0, "keypoints": keypoints.ravel().tolist()}],
        "categories": [{"keypoints": COCO_17.joints}],
    }
    (file := tmp_path / "a.json").write_text(json.dumps(content))
    own, other = (
        replace(HEADER, video=replace(HEADER.video, fingerprint=name)) for name in ("cam1", "cam2")
    )
    assert read("coco", own, file=file).count == 1 and not caplog.messages
    with pytest.raises(InputError, match=r"a\.json: .*cam1.*cam2"):
        read("coco", other, file=file)
    # Frames in memory have no fingerprint.
    assert read("coco", HEADER, file=file).count == 1 and "a.json" in caplog.text


def test_the_confidence_of_a_yolo_box_is_no_id(tmp_path, draw):
    keys = write("ultralytics untracked", tmp_path, track(800, None), draw)
    assert describe(read(header=HEADER, **keys)) == [("", path(800))]


@pytest.mark.parametrize(("ids", "x"), [((1, 2), 800), ((None, None), 400), ((0, 0), 400)])
def test_somebody_who_comes_after_another_has_left_is_a_second_person(load, ids, x):
    first, second = range(15), range(70, 90)
    rows = [(t, x, ids[0]) for t in first] + [(t, 800, ids[1]) for t in second]
    found = load(rows, video(90, SIZE))
    assert [list(frames) for _, frames in found] == [list(second), list(first)]


def test_an_id_joins_what_boxes_would_not(load):
    rows = track(300, 5, range(15)) + track(1300, 5, range(25, N))
    assert load(rows) == [("5", path(300, range(15)) | path(1300, range(25, N)))]


def test_a_lone_person_without_ids_stays_one_while_half_of_them_is_hidden(draw):
    points = np.array([draw(800)] * N)
    points[20:, :6] = np.nan
    people = from_arrays("a.json", HEADER, ids=[None] * N, joints_2d=points)
    assert people.numbers.tolist() == [1] * N


@pytest.mark.parametrize("placeholder", [None, -1, [-1], [0.0], [[0.0], [0.0]], 0, np.nan])
def test_placeholders_are_no_ids(load, placeholder, caplog):
    found = load(track(800, placeholder) + track(300, placeholder))
    assert found == [("", path(800)), ("", path(300))] and not caplog.messages


@pytest.mark.parametrize(
    ("first", "second"),
    [([4] * N, [4] * N), (4 + T // 7 % 2, 5 - T // 7 % 2)],
    ids=["all equal", "swapped again and again"],
)
def test_ids_that_do_not_follow_a_person_are_ignored_with_a_warning(load, first, second, caplog):
    rows = [(t, x, ids[t]) for x, ids in ((800, first), (650, second)) for t in T]
    assert load(rows) == [("", path(800)), ("", path(650))]
    assert re.search(r"a\.json: .*IDs.* 4\b.*\b0\b.*\b39\b", caplog.text)


def test_lines_that_a_second_run_has_appended_do_not_spoil_the_ids(load, caplog):
    found = load(2 * (track(LEFT, 1) + track(RIGHT, 3)))
    assert dict(found) == {"1": path(LEFT), "3": path(RIGHT)} and not caplog.messages


def test_rows_without_an_id_join_their_person_or_are_tracked(load):
    """The tool confirms a track after three frames, loses it for a while, and misses one person."""
    rows = [(t, 700 + 5 * t, None if t < 3 or 15 < t < 30 else 4) for t in T]
    assert load(rows + track(200, None)) == [("4", path(700 + 5 * T)), ("", path(200))]


def test_an_id_that_goes_on_after_a_cut_gets_another_number(load, caplog):
    rows = track(np.where(T < 15, 500, 800), 1) + track(np.where(T < 15, 800, 500), 2)
    found = load(rows, HEADER.with_cuts([15]))
    spans = {(tool_id, min(frames), max(frames)) for tool_id, frames in found}
    assert spans == {("1", 0, 14), ("2", 0, 14), ("1", 15, 39), ("2", 15, 39)}
    assert not caplog.messages


def test_a_brief_id_is_unsure_and_the_result_names_the_id(draw):
    frames, xs, ids = zip(*track(500, 9), *track(800, 3, range(5)), strict=True)
    people = from_arrays("a", HEADER, frames, ids=ids, joints_2d=np.array([draw(x) for x in xs]))
    assert list(people.unsure) == [2] and people.get_tool_id(2) == "3"
    assert assemble_estimates(people, None, VideoSettings(), header=HEADER).track.tool_id == "9"


def test_a_model_gives_ids_as_the_keys_of_a_dict(draw, body, tmp_path, provenance):
    def model(_):
        return ({7: (body, draw(LEFT[t])), 2: (body, draw(RIGHT[t]))} for t in T)

    frames = ImageArray([np.zeros((*SIZE[::-1], 3), np.uint8)] * N, 30)
    outputs = run_pose_model(frames, model, {"pose": "metro14", "keypoints": "metro14"})
    write_people(tmp_path / "model.h5", outputs, provenance)
    stored = read_groups(tmp_path / "model.h5")
    keypoints, poses = (select_output(stored, kind, HEADER) for kind in ("keypoints", "pose"))
    assert dict(describe(keypoints)) == {"7": path(LEFT), "2": path(RIGHT)}
    assert poses.numbers.tolist() == keypoints.numbers.tolist() and poses.source.endswith("pose")
    with pytest.raises(InputError, match=r"frame 0: 2 people.*keypoints"):
        run_pose_model(frames, lambda _: [{1: body, 2: body}] * N, {"pose": "metro14"})


def test_one_false_detection_does_not_cost_its_id(load, caplog):
    found = dict(load(track(LEFT, 1) + track(RIGHT, 3) + [(3, 100, 1)]))
    assert found == {"1": path(LEFT), "3": path(RIGHT)} and not caplog.text


def count(rows, name):
    """Give rows of (frame, x, _) the ID `name(i)`, where i is their place in their frame."""
    counters = defaultdict(itertools.count)
    return [(t, x, name(next(counters[t]))) for t, x, _ in rows]


@pytest.mark.slow
@pytest.mark.parametrize("name", [int, lambda i: i + 1, "person_{}".format], ids=["0", "1", "text"])
@pytest.mark.parametrize(
    "rows",
    [
        track(400, 0, range(15)) + track(1100, 0, range(20, N)),
        track(800, 0, range(20)) + track(845, 0),
        track(800, 0, range(20, N)) + track(845, 0),
        track(800, 0, [*range(15), *range(19, N)]) + track(845, 0),
        sorted(track(560 + 12 * T, 0) + track(1040 - 12 * T, 0)),
        track(800, 0) + [(t, 200 + 300 * (t % 5), 0) for t in range(1, N, 5)],
        track(800, 0) + track(803, 0, range(10, 30)),
        track(200, 0) + track(600, 0, range(12)) + track(1300, 0, range(25, N)),
    ],
    ids=[
        "one leaves and another comes",
        "the first of a close pair leaves",
        "a neighbour comes and is listed first",
        "the first of a close pair is missed",
        "two cross and are listed from the left",
        "false detections",
        "one person is detected twice",
        "two pass a third in turn",
    ],
)
def test_ids_that_count_the_people_of_each_frame_give_the_same_people_as_no_ids(load, rows, name):
    counted, without = (load(count(rows, ids)) for ids in (name, lambda _: None))
    assert [frames for _, frames in counted] == [frames for _, frames in without]


def test_the_warning_about_counts_names_the_frame_and_its_remedy_works(load, caplog):
    rows = track(400, 1, range(15)) + track(1100, 1, range(20, N))
    assert [tool_id for tool_id, _ in load(rows)] == ["", ""]
    assert re.search(r"a\.json: .*\b0\b.*\b39\b.*\b20\b.*ID 1\b.*\b10\b", caplog.text)
    assert [tool_id for tool_id, _ in load([(t, x, i + 10) for t, x, i in rows])] == ["11"]


@pytest.mark.parametrize("turn_back", [True, False], ids=["tracked", "counted from the left"])
def test_the_posture_tells_whether_the_ids_1_and_2_have_met_or_crossed(draw, turn_back, caplog):
    """One person has raised hands. The boxes are the same in both cases, and say "crossed"."""
    points = np.array([[draw(x) for x in xs] for xs in zip(LEFT, RIGHT, strict=True)])
    has_raised_hands = np.where(turn_back | (T <= 20), 0, 1)
    points[T, has_raised_hands, 6:12:5, 1] -= 40
    frames, points = T.repeat(2), points.reshape(-1, 14, 2)
    people = from_arrays("a.json", HEADER, frames, ids=[1, 2] * N, joints_2d=points)
    assert people.count == 2 and bool(caplog.messages) != turn_back
    for number in 1, 2:
        assert np.ptp(people.select_person(number).joints_2d[:, 6, 1]) == 0
    assert {people.get_tool_id(n) for n in (1, 2)} == ({"1", "2"} if turn_back else {""})
