"""The workflow runs MediaPipe for sequences without estimates in the config."""

import shutil

import numpy as np
import pytest
import yaml
from toy import DOWNLOAD, NETWORKS, ROOT, Project, copy_sources, use_spots
from video_files import write_video

from flowpose.storage.frames_file import read_header
from flowpose.storage.people_file import read_people

pytestmark = pytest.mark.slow

FOLDER = "results/toy/right"


def without_estimates(project):
    config = project.config
    del config["sequences"]["right"]["estimates"]
    project.write_config(config)


@pytest.fixture
def spots(project):
    use_spots(project)


def test_only_sequences_without_estimates_get_them_made(project):
    without_estimates(project)
    made = project.planned(target="results/toy/right/pose_0.h5")
    fetched = {"fetch_download": 1, "unpack_download": 2}
    assert made == fetched | {"find_people": 1, "assemble_estimates": 1}
    assert project.planned(target="fetch") == fetched | {"fetch": 1}
    assert project.planned(target="results/toy/Walking 1/pose_0.h5") == {}


def test_everybody_in_a_video_can_be_computed(project, spots):
    """One person is in all 60 frames, another one in frames 10 to 39."""
    pictures = np.zeros((60, 240, 320, 3), np.uint8)
    pictures[:, 100:112, 80:92] = 255
    pictures[10:40, 110:120, 240:250] = 255
    write_video(project.folder / "two.mkv", pictures, "ffv1", fps=30)
    config = project.config
    sequence = {"video": "two.mkv", "truth": {"format": "none"}, "crop": "person"}
    config["sequences"] = {"two": sequence}
    config["frames"] = {"first": 0, "step": 2}
    project.write_config(config)
    run = project.snakemake(target="results/toy/two/pose_0.h5")
    assert run.ok and run.jobs() == {"find_people": 1, "assemble_estimates": 1}, run.text
    assert (project.folder / "results/toy/two/people.png").stat().st_size > 1000

    # To choose the other person, the people need not be found again.
    config["sequences"]["two"] = sequence | {"person": 2}
    project.write_config(config)
    assert project.planned(target="results/toy/two/pose_0.h5") == {"assemble_estimates": 1}

    project.write_config(config | {"sequences": "results/toy/two/people.tsv", "frames": {}})
    targets = [f"results/toy/two {number}/pose_0.h5" for number in (1, 2)]
    run = project.snakemake(target=targets)
    assert run.ok and run.jobs() == {"assemble_estimates": 2}, run.text
    # While somebody is tracked, the detector runs at every fourth keyframe: in frames 0, 12, ...
    for number, frames in ((1, range(0, 60, 2)), (2, range(12, 40, 2))):
        header = read_header(project.folder / f"results/toy/two {number}/pose_0.h5")
        assert header.index.tolist() == list(frames)

    found = {"format": "people", "file": "results/toy/two/people.h5"}
    config["sequences"] = {"both": sequence | {"person": 2, "estimates": found}}
    project.write_config(config)
    run = project.snakemake(target="results/toy/both/frames.h5")
    assert run.ok, run.text
    assert project.planned(target="results/toy/both/frames.h5") == {}

    # Another data set may have a sequence of the same name, whose people are not known yet.
    config["sequences"] = {"two": sequence, "both": sequence | {"estimates": found}}
    project.write_config(config | {"dataset": "other"})
    assert project.planned(target="results/other/two/people.h5") == {"find_people": 1}


def test_mediapipe_says_what_the_demo_ships(tmp_path):
    """This downloads the real networks."""
    copy_sources(tmp_path / "project")
    demo = Project(tmp_path / "project", configfile=None)
    path = demo.folder / "config" / "config.yaml"
    config = yaml.safe_load(path.read_text())
    sequence = config["sequences"]["cam04"]
    together = sequence["video"].replace("Single", "Multi").replace("cam04", "cam03")
    config["frames"] |= {"count": None, "width": 432}
    config["sequences"] = {"cam04": {"video": sequence["video"]}, "two": {"video": together}}
    path.write_text(yaml.safe_dump(config))
    run = demo.snakemake(target=["results/demo/cam04/pose_0.h5", "results/demo/two/people.h5"])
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

    # The same network, given as another one, finds the same in the first frames.
    shutil.copy(demo.folder / DOWNLOAD / NETWORKS[1], demo.folder / "other.tflite")
    config["mediapipe_model"] = "other.tflite"
    config["sequences"] = {"again": {"video": sequence["video"], "frames": {"end": 0.3}}}
    path.write_text(yaml.safe_dump(config))
    assert demo.snakemake(target="results/demo/again/people.h5").ok
    again = read_people(demo.folder / "results" / "demo" / "again" / "people.h5").select_person(1)
    assert again.estimator.endswith("model other")
    first = people.select_person(1).joints_2d[: len(again.frames)]
    np.testing.assert_allclose(again.joints_2d, first, atol=0.01)
