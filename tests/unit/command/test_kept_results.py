"""After a run without errors, the folder equals that of a fresh run, or the run says what differs.

The workers' tasks run in this process. tests/workflow/test_extract.py has real kills and updates.
The environment variable HISTORIES is the number of random histories: see `make test-histories`.
"""

import errno
import fcntl
import os
import random
import re
import shutil
import time
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from itertools import count
from pathlib import Path
from unittest.mock import Mock

import cv2
import h5py
import numpy as np
import pandas as pd
import pytest
from fake_mediapipe import BODY, FakeMediaPipe
from spot_clips import pretend_version, write_clip

import flowpose
from flowpose._utils.loading import keep_networks
from flowpose.command.stamps import CHAIN, list_inputs
from flowpose.estimates.lifting.lifter import WEIGHTS_FILE
from flowpose.estimates.tracking.mediapipe_pose import MediaPipe
from flowpose.frames.video.decoding import open_video
from flowpose.frames.video.source import VideoFrames
from flowpose.io.storage import hashes
from flowpose.settings import ExtractionSettings, VideoSettings
from flowpose.steps import extract_video, extract_videos, list_videos

MODELS = """
import os
import numpy as np
from fake_mediapipe import BODY
from values import value

def pose(device):
    def estimate(frames):
        if os.path.exists("no memory") and len(frames) == int(open("no memory").read()):
            raise MemoryError
        return [value * (1 + t / 100) * BODY for t in range(len(frames))]
    return estimate

def detector(device):
    return lambda image: [[30, 10, 110, 135, 0.9], [160, 10, 240, 135, 0.8]][: round(2 / value)]

def weighted(device, weights):
    return lambda image: [[30, 10, 110, 135, 0.9], [160, 10, 240, 135, 0.8]][: np.load(weights)]

def flow():
    import torch

    class Network(torch.nn.Module):
        def forward(self, images, next_images):
            return value + 0 * images[:, :2]

    return Network()
"""
POSE = {"model": "mine.py:pose", "skeleton": "mediapipe33", "axes": "camera"}
BASE = {"exports": ["denseflow", "coco"], "max_side": 96}
# Another value of each key that can change a result.
OTHER_VALUES = {
    "trust_inputs": True,
    "fps": 20,
    "rotate": 180,
    "frames": {"first": 1},
    "cuts": [3],
    "crop": [0, 0, 150, 144],
    "detector": "mine.py:detector",
    "landmarks": "heavy.tflite",
    "estimator": {"pose": POSE},
    "exports": ["denseflow", "bvh"],
    "people": 1,
    "person": 2,
    "heights": [1.2],
    "focal_length": "90 px",
    "intrinsics": [200, 200, 100, 70],
    "refinement": {"network": "lifter.npz", "repair": False, "follow_flow": False},
    "flow": {"use_pose_motion": False},
    "max_side": 64,
    "bound": 1,
}
CLIPS = {"golf/a": (6, [(0, 6), (0, 6)]), "high_jump/b": (7, [(0, 7), (0, 7)])}


class Killed(BaseException):
    pass


class Project:
    """Clips and models in the working directory, and what the workers have been given."""

    def __init__(self, monkeypatch, first_runs):
        self._first_runs = first_runs
        self.patch, self.tasks, self.after_clip = monkeypatch, [], lambda: None
        self._fresh = map("fresh{}".format, count())
        Path("mine.py").write_text(MODELS)
        Path("mediapipe.tflite").write_text("full")
        Path("heavy.tflite").write_text("heavy")
        self.edit_models(1)
        self.update("1")
        monkeypatch.setattr("flowpose.command.videos.map_in_workers", self._work)
        monkeypatch.setattr("logging.basicConfig", lambda **_: None)
        monkeypatch.setattr("flowpose.api.clip.locate_file", lambda _: "mediapipe.tflite")

    def _work(self, function, tasks, *_):
        try:
            for task in tasks:
                self.tasks.append(task.name)
                yield task, function(task)
                self.after_clip()
        finally:
            keep_networks(None)

    def edit_models(self, value):
        """Change the code of the models, the lifter's weights, and another tool's file."""
        self.value = value
        Path("values.py").write_text(f"value = {value}")
        np.savez("lifter.npz", **{key: value * w for key, w in np.load(WEIGHTS_FILE).items()})
        Path("golf").mkdir(exist_ok=True)
        points = 60 * value * BODY[:, :2] + np.outer(range(6), (3, -1))[:, None] + 70
        np.savez("golf/a.npz", joints="mediapipe33", joints_2d=points, joints_3d=[BODY] * 6)

    def update(self, version):
        """Each version has another MediaPipe."""

        class Shifted(FakeMediaPipe):
            def __init__(self, _detector, landmarks, _threads):
                super().__init__()
                self.shift = int(version) + 3 * (landmarks == "heavy.tflite")

            def infer(self, image):
                found = super().infer(image)
                found.values[:, 1] += self.shift
                return found

        self.version = version
        pretend_version(self.patch, version)
        self.patch.setattr("flowpose.api.clip.MediaPipe", Shifted)

    def run(self, keys, out="out", clips="clips", **options):
        self.tasks = []
        return extract_videos(list_videos(clips), out, keys, **options).set_index("name")

    def start(self, keys, clips="clips"):
        """Put the results of a first run into `out`. Only the first test computes them."""
        names = sorted(list_videos(clips))
        finished = self._first_runs / hashes.digest_value([keys, clips, names])
        if finished.exists():
            shutil.copytree(finished, "out")
        else:
            self.run(keys, clips=clips)
            shutil.copytree("out", finished)

    def run_fresh(self, keys):
        out = next(self._fresh)
        assert not "".join(self.run(keys, out)["error"])
        return read_files(out)

    def kill(self, keys, n_steps):
        """Run, but let no file be renamed or deleted after so many steps."""
        steps = count()

        def guard(function):
            def step(path, *arguments, **options):
                if not str(path).endswith("lock") and next(steps) >= n_steps:
                    raise Killed
                return function(path, *arguments, **options)

            return step

        with pytest.MonkeyPatch.context() as patch, suppress(Killed):
            for name in "rename", "replace", "unlink":
                patch.setattr(os, name, guard(getattr(os, name)))
            self.run(keys)
        return next(steps)


@pytest.fixture(scope="module")
def first_runs(tmp_path_factory):
    return tmp_path_factory.mktemp("first-runs")


@pytest.fixture
def project(tmp_path, monkeypatch, first_runs):
    monkeypatch.chdir(tmp_path)
    for name, content in CLIPS.items():
        write_clip(f"clips/{name}.mkv", *content)
    return Project(monkeypatch, first_runs)


def read_files(folder):
    """Read the visible files. The attributes of HDF5 files are left out."""
    files = {}
    for path in Path(folder).rglob("*"):
        name = path.relative_to(folder).as_posix()
        if ".flowpose" in name:
            continue
        if path.suffix == ".h5":
            with h5py.File(path) as h5:
                h5.visit((keys := []).append)
                arrays = (h5[key][()] for key in keys if isinstance(h5[key], h5py.Dataset))
                files[name] = [repr(np.asarray(array).tolist()) for array in arrays]
        elif name == "videos.csv":
            files[name] = pd.read_csv(path).drop(columns=["disk_mb", "differs"]).to_csv()
        elif path.is_file():
            files[name] = path.read_bytes()
    return files


def list_differences(files, expected):
    return sorted(name for name in files | expected if files.get(name) != expected.get(name))


def select(files, clip):
    return {name: content for name, content in files.items() if name.startswith(f"{clip}/")}


def test_every_key_is_an_input_unless_it_cannot_change_a_clip():
    others = {"jobs", "device", "page"}
    keys = list_inputs(*CHAIN, "page.html") - {"version", "video", "models", "title"}
    assert keys == ExtractionSettings.model_fields.keys() - others == {*OTHER_VALUES}


def test_every_setting_of_a_video_is_an_input():
    # The command takes a height for each person, and its method always interpolates bad poses.
    missing = VideoSettings.model_fields.keys() - list_inputs(*CHAIN)
    assert missing == {"height", "interpolate_bad_poses"}


@pytest.mark.slow
def test_a_run_with_another_value_of_each_key_equals_a_fresh_one(project):
    shutil.rmtree("clips/high_jump")
    project.start(BASE)
    before = read_files("out")
    for key, value in OTHER_VALUES.items():
        # The inputs' files stay, so the summary alone would call the clip finished.
        shutil.copytree("out", key)
        table = project.run(BASE | {key: value}, key)
        expected = project.run_fresh(BASE | {key: value})
        extra = ["golf/a/pose.coco.json"] if key == "exports" else []
        assert list_differences(read_files(key), expected) == sorted(extra), key
        (differs,) = table["differs"]
        assert "coco" in differs if extra else not differs, key
        # These clips have no verdict to override.
        assert list_differences(before, expected) or key == "trust_inputs", key


@pytest.mark.slow
@pytest.mark.parametrize(
    "keys",
    [
        {"flow": {"model": "mine.py:flow"}, "page": True},
        {"detector": "mine.py:detector"},
        {"estimator": {"pose": POSE}},
        {"estimator": {"format": "npz", "file": "{sequence}.npz"}},
        {"refinement": {"network": "lifter.npz"}},
    ],
    ids=["flow", "detector", "model", "file", "lifter"],
)
def test_a_run_after_an_edit_of_a_users_file_equals_a_fresh_one(project, keys):
    shutil.rmtree("clips/high_jump")
    project.run(keys := BASE | keys)
    before = read_files("out")
    project.edit_models(1.5)
    assert not project.run(keys)["error"].any()
    assert not list_differences(read_files("out"), expected := project.run_fresh(keys))
    assert list_differences(before, expected)


@pytest.mark.slow
def test_finished_clips_stay_after_an_update_also_in_a_copy_but_none_mixes_two(project, caplog):
    project.run(keys := {"exports": ["coco"]})
    before = read_files("out")
    project.update("2")
    shutil.copytree("clips", "moved")
    Path("out/golf/a/pose.coco.json").unlink()
    table = project.run(keys, clips="moved")
    assert table["version"].tolist() == ["2", "1"]
    assert not table["differs"]["golf/a"] and "version" in table["differs"]["high_jump/b"]
    assert re.search(r"version.*high_jump/b", caplog.text)
    files = read_files("out")
    assert select(files, "high_jump/b") == select(before, "high_jump/b")
    assert select(files, "golf/a") == select(project.run_fresh(keys), "golf/a")
    assert files["golf/a/tracks.h5"] != before["golf/a/tracks.h5"]
    assert project.run(keys, clips="moved").equals(table) and not project.tasks
    write_clip("moved/high_jump/b.mkv")
    assert project.run(keys, clips="moved")["version"].tolist() == ["2", "2"]


@pytest.mark.slow
@pytest.mark.parametrize("edited", ["flowpose", "values.py"])
def test_nothing_is_kept_that_an_edit_during_the_run_may_have_reached(project, edited):
    def edit(*_):
        if edited == "flowpose":
            project.patch.setattr("flowpose.command.extraction.read_version", lambda: "2")
        else:
            project.edit_models(2)
        return FakeMediaPipe()

    project.patch.setattr("flowpose.api.clip.MediaPipe", edit)
    with pytest.raises(flowpose.InputError, match=f"{edited}: "):
        extract_video("clips/golf/a.mkv", "out", {"estimator": {"pose": POSE}})
    assert [path.name for path in Path("out").rglob("*.[ch]*")] == ["shots.csv", "shots.csv.json"]


@pytest.mark.slow
def test_new_permissions_or_dates_during_a_run_change_nothing(project):
    def tag(*_):
        for file in *Path("clips").rglob("*.mkv"), Path("lifter.npz"):
            file.chmod(0o600)
            os.utime(file)
        return FakeMediaPipe()

    shutil.rmtree("clips/high_jump")
    project.patch.setattr("flowpose.api.clip.MediaPipe", tag)
    project.after_clip = lambda: Path("clips/golf/a.mkv").chmod(0o644)
    table = project.run({"page": False, "refinement": {"network": "lifter.npz"}})
    assert table[["people", "error"]].values.tolist() == [[2, ""]]


@pytest.mark.slow
def test_a_failed_model_is_tried_again_and_an_implausible_pose_fails_its_clip(project):
    keys = {"exports": ["coco"], "estimator": {"pose": POSE}}
    Path("no memory").write_text("7")
    errors = project.run(keys)["error"]
    assert not errors["golf/a"] and "MemoryError" in errors["high_jump/b"]
    Path("no memory").unlink()
    assert not project.run(keys)["error"].any() and project.tasks == ["high_jump/b"]
    project.edit_models(-1)
    assert project.run(keys)["error"].str.contains("failed for everybody").all()
    project.edit_models(1)
    assert not project.run(keys)["error"].any()
    Path("lifter.npz").write_text("no weights")
    assert project.run({"refinement": {"network": "lifter.npz"}, "page": False})["error"].all()


@pytest.mark.slow
def test_a_model_that_fails_for_the_first_clips_stops_the_run_but_damaged_clips_do_not(project):
    keys = {"page": False, "estimator": {"pose": POSE}}
    for n in range(6):
        Path(f"clips/{n}.avi").touch()
        write_clip(f"clips/a{n}.mkv", 3)
    Path("no memory").write_text("3")
    errors = project.run(keys)["error"]
    assert len(project.tasks) == 6 + 5 and re.search(r"a5.mkv: .*\b5\b", errors["a5"])
    errors = project.run(keys)["error"]
    assert len(project.tasks) == 14 and errors.index[errors == ""].tolist() == list(CLIPS)
    # Known failures do not stop a run, so the one that has passed is finished now.
    write_clip("clips/a5.mkv", 4)
    assert not project.run(keys)["error"]["a5"]


def test_a_missing_file_of_one_clip_is_named_before_the_first_clip(project, caplog):
    project.after_clip = Mock(side_effect=Killed)
    with pytest.raises(Killed):
        project.run({"page": False, "estimator": {"format": "npz", "file": "{sequence}.npz"}})
    assert project.tasks == ["golf/a"] and re.search(r": high_jump/b\.npz\n", caplog.text)


def test_a_video_that_cannot_be_read_for_a_moment_leaves_nobody_out(project):
    def fail(*_, **__):
        with open_video("gone.mkv"):
            pass

    keys = {"page": False, "estimator": {"format": "npz", "file": "golf/a.npz"}}
    project.patch.setattr("flowpose.api.poses.assemble_estimates", fail)
    assert "gone.mkv: " in project.run(keys, clips="clips/golf")["error"]["a"]


@pytest.mark.slow
def test_new_weights_of_a_users_detector_repeat_the_tracking(project):
    keys = {"detector": {"model": "mine.py:weighted", "weights": "w.npy"}, "page": False}
    for n_people, tasks in (2, ["a"]), (2, []), (1, ["a"]):
        np.save("w.npy", n_people)
        assert project.run(keys, clips="clips/golf")["people"]["a"] == n_people
        assert project.tasks == tasks


@pytest.mark.slow
def test_other_weights_of_the_tracker_count(project, caplog):
    caplog.set_level("INFO", "flowpose.status")
    project.start({"page": False}, "clips/golf")
    date = Path("out/a/tracks.h5").stat().st_mtime_ns
    Path("mediapipe.tflite").write_text("heavy")
    project.run({"page": False}, clips="clips/golf")
    assert Path("out/a/tracks.h5").stat().st_mtime_ns != date and ": detector." in caplog.text


@pytest.mark.slow
def test_a_finished_clip_is_skipped_unread_and_stays_if_the_trackers_weights_have_moved(project):
    # The hash of a file that has only just been written is not kept.
    time.sleep(0.15)
    project.run({"exports": ["bvh"]}, clips="clips/golf")
    project.update("2")
    hashes._keep_in_memory.cache_clear()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(hashes, "sha256", read := Mock(side_effect=hashes.sha256))
        project.run({"page": False}, clips="clips/golf")
    assert not project.tasks and "a.mkv" not in str(read.call_args_list)
    Path("mediapipe.tflite").rename("moved.tflite")
    project.patch.setattr("flowpose.api.clip.locate_file", lambda _: "moved.tflite")
    for tasks in ["a"], []:
        assert project.run({"page": False}, clips="clips/golf")["version"]["a"] == "1"
        assert project.tasks == tasks


@pytest.mark.slow
def test_the_page_of_a_clip_follows_its_exports_and_the_name_of_its_video(project):
    def run(**keys):
        project.run(keys, clips="clips/golf")
        return "".join(path.read_text() for path in Path("out").glob("*/page.html"))

    assert "pose.bvh" not in run()
    assert "pose.bvh" in run(exports=["bvh"])
    assert "pose.bvh" in run()
    assert "pose.bvh" not in run(people=1)
    Path("clips/golf/a.mkv").rename("clips/golf/swing.mkv")
    Path("out/a").rename("out/swing")
    assert "swing" in run()


@pytest.mark.slow
def test_an_edit_of_the_landmark_network_tracks_again_and_a_wrong_one_is_refused(
    project, downloads
):
    keys, file = {"landmarks": "heavy.tflite", "page": False}, Path("out/a/tracks.h5")
    project.run(keys, clips="clips/golf")
    date = file.stat().st_mtime_ns
    Path("heavy.tflite").write_text("newer")
    project.run(keys, clips="clips/golf")
    assert file.stat().st_mtime_ns != date
    with pytest.raises(flowpose.InputError, match=r"landmarks: haevy\.tflite: "):
        project.run(keys | {"landmarks": "haevy.tflite"}, clips="clips/golf")

    project.patch.setattr("flowpose.api.clip.MediaPipe", MediaPipe)
    project.patch.setattr("flowpose.api.clip.locate_file", downloads)
    with pytest.raises(flowpose.InputError, match=r"mine\.py: .*TensorFlow Lite"):
        project.run(keys | {"landmarks": "mine.py"}, clips="clips/golf")
    assert file.exists() and Path("out/videos.csv").exists()


@pytest.mark.slow
def test_a_kill_after_the_last_result_leaves_no_row_of_the_earlier_settings(project):
    project.start({"page": False}, "clips/golf")
    with pytest.MonkeyPatch.context() as patch, pytest.raises(Killed):
        patch.setattr("flowpose.command.clip_folder.ClipFolder.finish", Mock(side_effect=Killed))
        project.run({"page": False, "people": 1}, clips="clips/golf")
    assert project.run({"page": False, "people": 1}, clips="clips/golf")["people"]["a"] == 1


@pytest.mark.slow
def test_a_run_on_one_clip_deletes_the_table_only_if_it_changes_a_clip_of_it(project, caplog):
    project.start(BASE)
    extract_video("clips/golf/a.mkv", "out/other", {"page": False})
    extract_video("clips/golf/a.mkv", "out/golf/a", BASE | {"page": False})
    assert Path("out/videos.csv").exists()
    extract_video("clips/golf/a.mkv", "out/golf/a", BASE | {"page": False, "bound": 2})
    assert not Path("out/videos.csv").exists()
    project.run(BASE)
    assert ": other (" in caplog.text


@pytest.mark.slow
def test_neither_other_exports_nor_a_failed_run_make_an_update_repeat_a_clip(project):
    shutil.rmtree("clips/high_jump")
    project.run(first := {"exports": ["bvh"], "page": True})
    project.run({"exports": ["trc"]})
    assert project.run({"page": False, "person": 9})["error"].all()
    project.update("2")
    assert project.run(first)["version"].tolist() == ["1"] and not project.tasks


@pytest.mark.slow
def test_an_overwriting_that_is_interrupted_at_once_leaves_the_folder_to_its_video(project):
    extract_video("clips/golf/a.mkv", "out", keys := {"page": False})
    with pytest.MonkeyPatch.context() as patch, pytest.raises(Killed):
        patch.setattr("flowpose.api.poses.find_cuts", Mock(side_effect=Killed))
        extract_video("clips/high_jump/b.mkv", "out", keys, overwrite=True)
    with pytest.raises(flowpose.InputError, match=r"another video.*golf/a\.mkv"):
        extract_video("clips/high_jump/b.mkv", "out", keys)


@pytest.mark.slow
def test_a_clip_that_another_run_has_changed_is_an_error(project):
    def run_another():
        project.after_clip = lambda: None
        project.run(BASE | {"bound": 2}, "out/golf", "clips/golf")

    project.after_clip = run_another
    errors = project.run(BASE)["error"]
    assert "changed" in errors["golf/a"] and not errors["high_jump/b"]


@pytest.mark.parametrize("held", ["out/golf/a", "out"])
@pytest.mark.slow
def test_no_clip_changes_while_another_run_has_it_or_gathers_it(project, held):
    Path(held, ".flowpose").mkdir(parents=True)
    with ThreadPoolExecutor() as pool:
        with Path(held, ".flowpose/lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            run = pool.submit(extract_video, "clips/golf/a.mkv", "out/golf/a", {"page": False})
            wait([run], timeout=2)
            assert not Path("out/golf/a/shots.csv").exists()
        assert len(run.result()) == 2


@pytest.mark.slow
def test_a_disk_without_locks_gives_a_warning(project, caplog):
    def refuse(*_, **__):
        raise OSError(errno.EOPNOTSUPP, "Operation not supported")

    project.patch.setattr(fcntl, "flock", refuse)
    table = project.run({"exports": ["coco"]})
    assert re.search(r"out: .*locks", caplog.text)
    assert not table["error"].any() and "locks" not in "".join(table["warnings"])


@pytest.mark.slow
def test_a_clip_that_is_renamed_with_its_results_keeps_its_flow(project):
    shutil.rmtree("clips/golf")
    project.run(BASE)
    date = Path("out/high_jump/b/denseflow/pixels.csv").stat().st_mtime_ns
    for folder in "clips", "out":
        Path(folder, "high_jump").rename(f"{folder}/high jump")
    assert project.run(BASE)["frames"].to_dict() == {"high jump/b": 7}
    assert Path("out/high jump/b/denseflow/pixels.csv").stat().st_mtime_ns == date


def test_the_rate_of_images_is_refused_if_it_would_retime_the_videos_beside_them(project):
    Path("clips/golf/images").mkdir()
    for t, frame in enumerate(VideoFrames("clips/golf/a.mkv", range(6))):
        cv2.imwrite(f"clips/golf/images/{t}.png", frame)
    with pytest.raises(flowpose.InputError, match=r"fps: .*golf/images.*golf/a\.mkv"):
        project.run({"page": False, "fps": 5}, clips="clips/golf")
    assert not project.tasks


@pytest.mark.slow
def test_an_export_that_a_kill_has_left_incomplete_is_not_kept(project):
    shutil.rmtree("clips/high_jump")
    project.run({"page": False})
    shutil.copytree("out", "before")
    n_steps = project.kill(keys := {"exports": ["openpose"]}, 10**6)
    for step in range(n_steps):
        shutil.rmtree("out")
        shutil.copytree("before", "out")
        project.kill(keys, step)
        if 0 < len(list(Path("out/golf/a/people").rglob("*_keypoints.json"))) < 12:
            break
    assert step < n_steps - 1 and not project.run({"page": False})["differs"].any()
    assert not list_differences(read_files("out"), read_files("before"))


def take_step(project, step, keys, rng):
    """Do something to the project, and return the new settings."""
    other = keys | dict(rng.sample(sorted(OTHER_VALUES.items()), 1))
    match step:
        case "key":
            return BASE | dict(rng.sample(sorted(OTHER_VALUES.items()), 1))
        case "model":
            project.edit_models(2.5 - project.value)
            return BASE | {"estimator": {"pose": POSE}}
        case "video":
            name = rng.choice(list(CLIPS))
            write_clip(f"clips/{name}.mkv", rng.randint(6, 8), [(0, 9), (0, 9)])
        case "update":
            project.update(str(int(project.version) + 1))
        case "failure":
            Path("no memory").write_text(str(rng.randint(6, 7)))
            project.run(keys := BASE | {"estimator": {"pose": POSE}})
            Path("no memory").unlink()
        case "kill":
            with suppress(flowpose.InputError):
                project.kill(rng.choice([keys, other]), rng.randrange(250))
        case "two runs":

            def run_another():
                project.after_clip = lambda: None
                folder = rng.choice(["", "/golf"])
                with suppress(flowpose.InputError):
                    project.run(other, f"out{folder}", f"clips{folder}")

            project.after_clip = run_another
            project.run(keys, overwrite=rng.random() < 0.5)
            project.after_clip = lambda: None
    return keys


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(int(os.environ.get("HISTORIES", 1))))
def test_a_random_history_ends_like_a_fresh_run(project, seed):
    rng, keys = random.Random(seed), BASE
    steps = ["key", "model", "video", "update", "failure", "kill", "kill", "two runs"]
    rng.shuffle(steps)
    project.start(keys)
    for part in steps[:3], steps[3:6], steps[6:]:
        for step in part:
            keys = take_step(project, step, keys, rng)
        table = project.run(keys)
        assert not table["error"].any(), (part, table["error"].tolist())
        compare_with_fresh_runs(project, keys, table)


def compare_with_fresh_runs(project, keys, table):
    """Each clip equals that of its version in the table, except for what `differs` names."""
    files, present, fresh = read_files("out"), project.version, {}
    for version in sorted({*table["version"], present}, key=int):
        project.update(version)
        fresh[version] = project.run_fresh(keys)
    for name, row in table.iterrows():
        differs, _, old_flows = row["differs"].partition("has a flow")
        assert ("version" in differs) == (row["version"] != present)
        differences = list_differences(select(files, name), select(fresh[row["version"]], name))
        differences = [file for file in differences if not (old_flows and "/denseflow/" in file)]
        assert not set(differences) & fresh[present].keys(), differences
        assert bool(differences) == ("export" in differs), differences
    if not table["differs"].any():
        assert files["videos.csv"] == fresh[present]["videos.csv"]
