"""The workflow runs MediaPipe for sequences without estimates in the config."""

import numpy as np
import pytest
import yaml
from coco_file import write_coco_results
from fake_mediapipe import BODY, FakeMediaPipe
from toy import ROOT, Project, copy_sources, use_spots
from toy_jobs import without_settings
from video_files import write_raw_video

import flowpose
from flowpose.geometry.skeletons import MEDIAPIPE_33
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.people_file import read_people
from flowpose.io.storage.pose_file import read_pose

pytestmark = pytest.mark.slow

POSE = "estimators/mediapipe/pose_0.h5"


@pytest.fixture
def two_people(project):
    """The video two.mkv has one person in all 60 frames, and another one in frames 10 to 39."""
    use_spots(project)
    pictures = np.zeros((60, 240, 320, 3), np.uint8)
    pictures[:, 100:112, 80:92] = 255
    pictures[10:40, 110:120, 240:250] = 255
    write_raw_video(project.folder / "two.mkv", pictures, fps=30)
    project.set("methods", [{"algorithm": "filter"}])


def test_only_sequences_without_estimates_get_them_made(project):
    project.set("sequences.right.estimators.toy", {})
    made = without_settings(project.planned(target="results/toy/right/estimators/toy/pose_0.h5"))
    fetched = {"fetch_download": 1, "unpack_download": 2}
    assert made == fetched | {"find_people": 1, "assemble_estimates": 1}
    assert without_settings(project.planned(target="fetch")) == fetched | {"fetch": 1}
    assert project.planned(target="results/toy/Walking 1/estimators/toy/pose_0.h5") == {}


def test_the_frames_begin_and_end_with_a_person_only_if_they_follow_it(project, two_people):
    project.set("sequences", {"two": {"video": "two.mkv", "person": 2}})
    files = [f"results/toy/two/{name}" for name in ("frames.h5", POSE)]
    assert without_settings(project.planned(target=files[0])) == {"extract_frames": 1}
    visible = range(12, 40, 2)
    for follow, frames in ((None, range(0, 60, 2)), ("mediapipe", visible)):
        project.set("follow", follow)
        run = project.snakemake(target=files)
        assert run.ok and ("find_people" in run.jobs()) == (follow is None), run.text
        for file in files:
            assert read_header(project.folder / file).index.tolist() == list(frames)
        pose = read_pose(project.folder / files[1])
        assert pose.estimated.tolist() == [frame in visible for frame in frames]

    # Another estimator gets the same frames, although it knows a person in all others.
    first = read_people(project.folder / "results/toy/two/people.h5").select_person(1)
    arrays = {name: getattr(first, name).repeat(2, axis=0) for name in ("joints_3d", "joints_2d")}
    np.savez(project.folder / "mine.npz", joints=MEDIAPIPE_33.joints, **arrays)
    project.set("estimators.mine", {"format": "npz", "file": "mine.npz"})
    project.set("methods", [{"algorithm": "filter", "estimator": ["mediapipe", "mine"]}])
    target = "results/toy/two/estimators/mine/pose_0.h5"
    run = project.snakemake(target=target)
    assert run.ok and without_settings(run.jobs()) == {"assemble_estimates": 1}, run.text
    assert read_header(project.folder / target).index.tolist() == list(visible)


@pytest.mark.release
def test_a_study_picks_another_person_without_a_new_search(project, two_people):
    config = project.config
    sequence = {"video": "two.mkv", "truth": {"format": "none"}, "crop": "person"}
    config["sequences"] = {"two": sequence}
    config["follow"] = "mediapipe"
    project.write_config(config)
    run = project.snakemake(target=f"results/toy/two/{POSE}")
    of_person = {"extract_frames": 1, "assemble_estimates": 1}
    assert run.ok and without_settings(run.jobs()) == of_person | {"find_people": 1}, run.text
    assert (project.folder / "results/toy/two/people.png").stat().st_size > 1000

    # To choose the other person, the people need not be found again.
    config["sequences"]["two"] = sequence | {"person": 2}
    project.write_config(config)
    assert without_settings(project.planned(target=f"results/toy/two/{POSE}")) == of_person

    found = {"mediapipe": {"format": "people", "file": "results/toy/two/people.h5"}}
    config["sequences"] = {"two": sequence, "both": sequence | {"person": 2, "estimators": found}}
    project.write_config(config)
    run = project.snakemake(target="results/toy/both/frames.h5")
    assert run.ok, run.text
    assert project.planned(target="results/toy/both/frames.h5") == {}

    # Another dataset may have a sequence of the same name, whose people are not known yet.
    config["sequences"] = {"two": sequence, "both": sequence | {"estimators": found}}
    project.write_config(config | {"dataset": "other"})
    assert without_settings(project.planned(target="results/other/two/people.h5")) == {
        "find_people": 1
    }


def test_the_keypoints_number_the_people_and_each_gets_their_own_pose(project, monkeypatch):
    """The left person is the first for the tracker, but the second in the file."""
    use_spots(project)
    monkeypatch.setattr("flowpose.api.clip.MediaPipe", lambda *_: FakeMediaPipe())
    monkeypatch.setattr("flowpose.api.clip.locate_file", str)
    pictures = np.zeros((20, 240, 320, 3), np.uint8)
    # The right person's pose is smaller by a fifth.
    pictures[:, 100:112, 80:92], pictures[:, 101:112, 228:239] = 255, 204
    video = write_raw_video(project.folder / "two.mkv", pictures, fps=30)
    rows = [[size * BODY[:, :2] + [x, 106]] * 20 for x, size in ((86, 55), (233, 60))]
    estimator = {"keypoints": write_coco_results(project.folder / "a.json", rows, MEDIAPIPE_33)}
    sequences = {f"p{n}": {"video": "two.mkv", "person": n} for n in (1, 2)}
    config = {"dataset": "two", "sequences": sequences, "estimators": {"mine": estimator}}
    config |= {"crop": "person", "follow": "mine", "frames": {"first": 0, "step": 1}}
    project.write_config(config | {"methods": [{"algorithm": "initial", "estimator": "mine"}]})
    files = [f"results/two/{name}/estimators/mine/pose_0.h5" for name in sequences]
    run = project.snakemake(target=files)
    assert run.ok, run.text
    assert flowpose.video_poses(video)[1].joints_2d[..., 0].mean() < 160
    people = flowpose.video_poses(video, estimator=estimator)
    for number, x, size in (1, 233, 0.8), (2, 86, 1):
        clip = flowpose.Clip.from_video(video, estimator=estimator, person=number)
        person, pose = people[number], read_pose(project.folder / files[number - 1])
        assert person.initial_joints_2d[..., 0].mean() == pytest.approx(x, abs=2)
        assert np.ptp(pose.joints_3d[:, :3, 1]) == pytest.approx(0.8 * size, abs=0.02)
        for name in "joints_3d", "root_translation":
            np.testing.assert_allclose(getattr(clip.pose, name), getattr(pose, name), atol=1e-3)
        alone = flowpose.Person(clip, flowpose.refine_pose(clip))
        np.testing.assert_allclose(person.joints_2d, alone.joints_2d, atol=0.01)
        np.testing.assert_allclose(person.pose.joints_3d, alone.pose.joints_3d, atol=1e-4)


@pytest.mark.release
def test_mediapipe_says_what_the_demo_ships(tmp_path):
    """This downloads the real networks."""
    copy_sources(tmp_path / "project")
    demo = Project(tmp_path / "project", configfile=None)
    path = demo.folder / "config" / "config.yaml"
    config = yaml.safe_load(path.read_text())
    sequence = config["sequences"]["cam04"]
    together = sequence["video"].replace("Single", "Multi").replace("cam04", "cam03")
    config["follow"] = "mediapipe"
    config["frames"] |= {"count": None, "width": 432}
    config["sequences"] = {"cam04": {"video": sequence["video"]}, "two": {"video": together}}
    path.write_text(yaml.safe_dump(config))
    run = demo.snakemake(target=[f"results/demo/cam04/{POSE}", "results/demo/two/people.h5"])
    assert run.ok, run.text
    # The man is nearer to the camera than the woman, so his feet are lower in the image.
    two = read_people(demo.folder / "results" / "demo" / "two" / "people.h5")
    man, woman = two.select_person(1), two.select_person(2)
    # Of 100 frames at 60 Hz, every sixth is used.
    assert set(two.frames) == set(range(0, 97, 6))
    assert min(len(man.frames), len(woman.frames)) > 15
    for end in (0, -1):
        man_feet, woman_feet = (who.joints_2d[end, 27:29, 1].max() for who in (man, woman))
        assert man_feet > woman_feet + 50
    people = read_people(demo.folder / "results" / "demo" / "cam04" / "people.h5")
    # Number 1 is the man in front. The people behind him have other numbers.
    landmarks = people.select_person(1)
    with np.load(ROOT / "resources" / "demo" / "mediapipe.npz") as shipped:
        pixels, world = (shipped[name][3, landmarks.frames] for name in ("image_px", "world_m"))
    # MediaPipe looked once at each frame of the demo, and smoothed its estimates over time.
    off = np.linalg.norm(landmarks.joints_2d - pixels, axis=-1).mean(1)
    assert off.mean() < 10
    assert np.linalg.norm(landmarks.joints_3d - world, axis=-1).mean() < 0.08
