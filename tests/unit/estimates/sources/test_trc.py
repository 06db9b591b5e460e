"""TRC files, in which the left hip's x in m is 1 plus the true time in s."""

import numpy as np
import pytest
from given_people import read, video
from puppet import changed, filmed, squats
from video_files import all_frames

from flowpose.errors import InputError
from flowpose.exports.markers import write_trc

N = 30
VIDEO = video(N)


def make_text(times, true=None, numbers=None, rate=30, start=1):
    true = times if true is None else true
    numbers = range(1, len(times) + 1) if numbers is None else numbers
    rows = [
        f"{number}\t{time:.3f}\t{1 + t:.6f}\t2.0\t3.0\t4.0\t5.0\t6.0"
        for number, time, t in zip(numbers, times, true, strict=True)
    ]
    header = [
        "PathFileType\t4\t(X/Y/Z)\ta.trc",
        "DataRate\tNumFrames\tUnits\tOrigDataStartFrame",
        f"{rate}\t{len(rows)}\tm\t{start}",
        "Frame#\tTime\tLHip\t\t\tRHip\t\t",
        "\t\tX1\tY1\tZ1\tX2\tY2\tZ2",
    ]
    return "\n".join([*header, "", *rows, ""])


CLEAN = make_text(VIDEO.time)


@pytest.fixture
def load(tmp_path):
    def run(text, header=VIDEO, encoding="utf-8", **keys):
        (tmp_path / "a.trc").write_bytes(text.encode(encoding))
        return read("trc", header, "pose", file=tmp_path / "a.trc", **keys)

    return run


def assert_placed(pose, frames, time=VIDEO.time):
    assert pose.frames.tolist() == list(frames)
    np.testing.assert_allclose(pose.joints_3d[:, 0, 0], 1 + time[pose.frames], atol=1.5e-3)


@pytest.mark.parametrize(
    ("rows", "rate", "frames"),
    [
        (range(3, 25), 30, range(3, 25)),
        ([*range(9), *range(10, N)], 30, [*range(9), *range(10, N)]),
        (range(-1, N + 2), 30, range(N)),
        (range(11, 97), 100, range(4, 29)),
        ([*range(41), *range(60, 98)], 100, [*range(13), *range(18, N)]),
        (range(1000), 1000, range(N)),
        (range(12), 12, range(28)),
    ],
)
def test_the_time_places_each_row(load, rows, rate, frames):
    assert_placed(load(make_text(np.array(rows) / rate, rate=rate)), frames)


def test_the_times_of_the_frames_may_be_uneven(load):
    time = np.cumsum([0] + [1 / 30] * 15 + [1 / 15] * 14)
    pose = load(make_text(np.arange(145) / 100, rate=100), all_frames(time, (640, 480)))
    assert_placed(pose, range(N), time)


@pytest.mark.parametrize("first", [0, 4])
def test_an_older_pose2sim_states_the_first_frame_only_in_the_header(load, first):
    text = make_text(np.arange(1, 21) / 30, VIDEO.time[first : first + 20], start=first)
    assert_placed(load(text), range(first, first + 20))


def test_a_rate_that_pose2sim_has_rounded_does_not_drift(load):
    time, frames = np.arange(900) / 29.97, np.arange(5, 890)
    text = make_text(frames / 30, time[frames], frames, start=5)
    assert_placed(load(text, all_frames(time, (640, 480))), frames, time)


def test_stated_frames_override_the_times(load):
    frames = np.array([3, 5, 9, 11])
    text = make_text(np.zeros(4), VIDEO.time[frames], numbers=[70, 71, 73, 74])
    assert_placed(load(text, frames={"first": 3, "step": 2}), frames)


@pytest.mark.parametrize(
    "change",
    [
        lambda text: "\ufeff" + text.replace("\n", "\r\n"),
        lambda text: text.replace(".", ","),
        lambda text: text.replace("30\t30\tm", "  30.0\t\t 30\t\t M").replace("\n", "\t\t\n"),
        lambda text: (
            "Trial 1\n\n" + text.replace("LHip", '"Ann:L_HJC"').replace("Frame#", "frame #")
        ),
    ],
)
def test_other_spellings_give_the_same_markers(load, change):
    np.testing.assert_array_equal(load(change(CLEAN)).joints_3d, load(CLEAN).joints_3d)


@pytest.mark.parametrize(("unit", "m"), [("cm", 0.01), ("mm", 0.001)])
def test_units(load, unit, m):
    pose = load(CLEAN.replace("\tm\t", f"\t{unit}\t"))
    np.testing.assert_allclose(pose.joints_3d[0], m * np.arange(1, 7).reshape(2, 3))


@pytest.mark.parametrize("cells", ["\t0\t0\t0", "\t\t\t", "", "\tNaN\tNaN\tNaN"])
def test_a_missing_marker_does_not_spread(load, cells):
    pose = load(CLEAN.replace("1.100000\t2.0\t3.0\t4.0\t5.0\t6.0", f"1.1\t2.0\t3.0{cells}"))
    assert np.argwhere(np.isnan(pose.joints_3d).any(-1)).tolist() == [[3, 1]]


def test_a_lost_or_split_name_shifts_no_marker(load):
    pose = load(CLEAN.replace("LHip", ""))
    assert pose.joints_3d[0, pose.skeleton.index["r_hip"]].tolist() == [4, 5, 6]
    text = CLEAN.replace("NumFrames", "NumMarkers").replace("30\t30\tm", "30\t2\tm")
    assert load(text.replace("LHip\t\t", "LHip")).skeleton.joints == ("l_hip", "r_hip")
    with pytest.raises(InputError, match=r"line 4: \D*3 names"):
        load(text.replace("LHip", "Left\tHip"))


def test_a_wrist_lies_between_its_two_markers(load):
    pose = load(CLEAN.replace("LHip", "LFAradius").replace("RHip", "LFAulna"))
    assert pose.joints_3d[0, pose.skeleton.index["l_wrist"]].tolist() == [2.5, 3.5, 4.5]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (make_text(VIDEO.time + 0.5), r"line 24: .*0\.5 to 1\.467 s.*frames: "),
        (make_text(VIDEO.time - 0.5), "line 7: .*-0.5 to"),
        (make_text(VIDEO.time / 2, rate=60), "there is a row for each frame.*frames: "),
        (CLEAN.replace("0.100", "0.000"), "line 10: the time"),
        (CLEAN.replace("1.100000", "#REF!"), "line 10: .*'#REF!'"),
        (CLEAN.replace("1.100000\t", ""), "line 10: .*7 cells"),
        (CLEAN.replace("\tm\t", "\tpx\t"), "line 3: .*'px'"),
        (CLEAN.replace("LHip\t\t\tRHip", ""), "markers: "),
        (CLEAN.replace("\t", ","), ".*tabs"),
        (make_text([]), ".*no frames"),
    ],
    ids=range(10),
)
def test_a_fault_is_named(load, text, message):
    with pytest.raises(InputError, match=rf"a\.trc: {message}"):
        load(text)


def test_another_encoding_is_refused(load):
    with pytest.raises(InputError, match="save it as UTF-8"):
        load(CLEAN.replace("RHip", "Hüfte"), encoding="cp1252")


@pytest.mark.slow
@pytest.mark.parametrize("selected", [range(N), range(1, N), range(7, 26, 3)])
def test_our_own_export_reads_back(tmp_path, selected):
    joints, time = squats(1)
    person = filmed(joints[: len(selected)], time[: len(selected)])
    header = video(N, person.header.video.size)
    person = changed(person, header=header.select(selected))
    write_trc(tmp_path / "a.trc", person)
    pose = read("trc", header, "pose", file=tmp_path / "a.trc")
    assert pose.frames.tolist() == list(range(selected[0], selected[-1] + 1))
    np.testing.assert_allclose(pose.joints_3d[:: selected.step], person.joints_world, atol=1e-6)
