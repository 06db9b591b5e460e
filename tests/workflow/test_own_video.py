"""Videos of users: in a table, with unusual names, as folders of images, and cropped."""

import re
import shutil
from dataclasses import replace

import cv2
import h5py
import numpy as np
import pytest
from toy import ESTIMATES, N_FRAMES, SIDE
from toy_jobs import without_settings
from video_files import all_frames

from flowpose.estimates.sources.poses import read_mediapipe
from flowpose.frames.person_crop import find_person_box
from flowpose.frames.video.decoding import open_video
from flowpose.io.joints.timeline import Timeline

pytestmark = pytest.mark.slow

VIDEO = 'inputs/it\'s [a] "clip" #1 é.avi'
NAME = "it_s _a_ _clip_ _1 é"
FRAMES = [f"results/toy/{name}/frames.h5" for name in (NAME, "pictures")]


@pytest.fixture(scope="module")
def project(finished, tmp_path_factory):
    """A table with two sequences: a video with an unusual name, and its frames as pictures.

    The pictures lie on their side. They are rotated, and then cropped around the person.
    """
    project = finished.copy(tmp_path_factory.mktemp("own") / "project")
    inputs = project.folder / "inputs"
    shutil.copy(inputs / "right.avi", project.folder / VIDEO)
    (inputs / "pictures").mkdir()
    with open_video(inputs / "right.avi") as video:
        for n, picture in video.read_images(range(N_FRAMES)):
            cv2.imwrite(str(inputs / "pictures" / f"{n}.png"), np.rot90(picture)[..., ::-1])
    estimates = ["inputs/estimates.npz", "right"]
    rows = [
        ["video", "fps", "crop", "frames.step", "estimators.toy.file", "estimators.toy.camera"],
        [VIDEO.replace('"', '""').join('""'), "", "null", "3", *estimates],
        ["inputs/pictures", "50", "person", "", *estimates],
    ]
    rows = [[*row, rotate] for row, rotate in zip(rows, ["rotate", "", "90"], strict=True)]
    text = "\n".join("\t".join(row) for row in rows)
    (project.folder / "clips.tsv").write_text(text)
    project.write_config(project.config | {"sequences": "clips.tsv", "follow": "toy"})
    run = project.snakemake(target=FRAMES)
    assert run.ok, run.text
    assert without_settings(run.jobs()) == {"extract_frames": 2}
    return project


def test_frames_are_those_of_the_table_and_the_crop_is_found(project):
    inputs = project.folder / "inputs"
    used, header = range(0, N_FRAMES, 2), all_frames(np.arange(N_FRAMES) / 50, (SIDE, SIDE))
    found = read_mediapipe(inputs / "estimates.npz", Timeline(header), "right")
    x, y, width, height = crop = find_person_box(found, used, header)
    assert min(x, y) > 0 and max(width, height) < SIDE
    whole, cut = (h5py.File(project.folder / path) for path in FRAMES)
    with open_video(inputs / "right.avi") as video, whole, cut:
        pictures = dict(video.read_images(range(N_FRAMES)))
        assert whole["index"][:].tolist() == [0, 3, 6]
        assert (whole["frames"][1] == pictures[3]).all()
        assert cut["index"][:].tolist() == [0, 2, 4, 6, 8]
        assert tuple(cut.attrs["crop_px"]) == crop
        part = pictures[4][y : y + height, x : x + width]
        assert (cut["frames"][2] == part).all()
        assert cut.attrs["fps"] == 25
    assert project.planned(target=FRAMES) == {}


def test_what_frames_are_made_of_re_runs_them(project, tmp_path):
    project = project.copy(tmp_path / "project")
    inputs = project.folder / "inputs"
    # Only the sequence of pictures is cropped, so only its frames depend on estimates.
    shutil.copy(inputs / "estimates.npz", inputs / "estimates.old")
    with (inputs / "estimates.npz").open("ab") as stream:
        stream.write(b"\0")
    assert without_settings(project.planned(target=FRAMES)) == {"extract_frames": 1}
    shutil.copy(inputs / "estimates.old", inputs / "estimates.npz")
    shutil.copy(inputs / "pictures" / "8.png", inputs / "pictures" / "9.png")
    assert without_settings(project.planned(target=FRAMES)) == {"extract_frames": 1}


def test_another_video_of_the_same_name_is_refused(project, tmp_path):
    project = project.copy(tmp_path / "project")
    inputs, table = project.folder / "inputs", project.folder / "clips.tsv"
    (inputs / "other").mkdir()
    other = VIDEO.replace("inputs/", "inputs/other/")
    shutil.copy(inputs / "Walking 1.60457274.avi", project.folder / other)
    table.write_text(table.read_text().replace("inputs/it", "inputs/other/it"))
    run = project.snakemake("--dry-run", target=FRAMES)
    assert not run.ok
    names = f"{other}: ", VIDEO, f"results/toy/{NAME}"
    assert re.search(".*".join(map(re.escape, names)), run.text), run.text


@pytest.mark.release
@pytest.mark.parametrize(
    ("named", "name"),
    [
        ("videos=inputs", "right"),
        ("sequences=clips.tsv", "pictures"),
    ],
)
def test_videos_on_the_command_line_take_the_place_of_the_demo(project, named, name):
    """The other settings are the defaults for an own video."""
    project = replace(project, configfile=None)
    run = project.snakemake("--dry-run", "--config", named, target="all")
    assert run.ok and f"results/video/{name}/page.html" in run.text, run.text
    assert "cam01" not in run.text


def test_the_pose_does_not_wait_for_raft(project):
    project = replace(project, configfile=None)
    methods = "methods=[{algorithm: guided, flow: raft, refinement: guided-sparse}]"
    config = ["--config", "videos=inputs/right.avi", methods]
    pose, flow = (
        project.planned(*config, target=f"results/video/right/{name}")
        for name in ("pose.csv", "flow/flo")
    )
    assert [rule for rule in pose if "flow" in rule] == []
    assert flow["estimate_flow"] == 1


@pytest.mark.release
def test_the_crop_of_a_video_can_follow_an_own_estimator_in_place_of_the_tracker(project, tmp_path):
    project, target = project.copy(tmp_path / "project"), "results/video/right/pose.npz"
    config = {"videos": "inputs/right.avi", "estimators": {"mine": ESTIMATES["right"]}}
    # The toy's landmarks have no real face.
    config["trust_inputs"] = True
    project.write_config(config | {"methods": [{"algorithm": "filter", "estimator": "mine"}]})
    assert project.planned(target=target)["find_people"] == 1
    assert "follow: mine" in project.snakemake(target="check").text

    run = project.snakemake("--config", "follow=mine", target=target)
    assert run.ok and "follow: mine" not in run.text, run.text
    assert not run.jobs().keys() & {"find_people", "fetch_download"}
    paths = (project.folder / path for path in ("results/video/right/frames.h5", FRAMES[1]))
    own, of_pictures = map(h5py.File, paths)
    with own, of_pictures:
        assert tuple(own.attrs["crop_px"]) == tuple(of_pictures.attrs["crop_px"])


def test_a_video_means_the_same_in_a_file_as_on_the_command_line(project):
    (project.folder / "mine.yaml").write_text("videos: inputs/right.avi\nheight: 1.7\n")
    keys = ["--config", "videos=inputs/right.avi", "height=1.7"]
    plans = [
        replace(project, configfile=None).snakemake("--summary", *arguments, target="all").text
        for arguments in (["--configfile", "mine.yaml"], keys)
    ]
    files = [sorted(re.findall(r"^results/.*", plan, re.MULTILINE)) for plan in plans]
    assert files[0] == files[1] and "right/guided/mediapipe.dis.guided-sparse/pose_1.h5" in plans[0]
