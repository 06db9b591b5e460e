"""The rules that show a result, and what a run on an own video makes."""

from dataclasses import replace

import numpy as np
import pytest
from toy import N_FRAMES, SIDE, use_spots
from toy_jobs import without_settings
from video_files import decode, write_video


@pytest.fixture
def spots(project):
    use_spots(project)


@pytest.mark.slow
def test_the_page_and_the_overlay_have_the_flow_if_there_is_a_table_or_a_truth(project):
    folder, target = project.folder / "results/toy/right", "results/toy/right/page.html"

    project.keep_only("right")

    def draw(exports):
        run = project.snakemake("--config", f"exports=[{exports}]", target=target)
        assert run.ok, run.text
        header, _ = decode(folder / "page.mp4", range(N_FRAMES // 2))
        page = (folder / "page.html").read_text()
        return max(header.video.size) > SIDE, "MPJPE" in page

    assert draw("page.html") == (True, True)
    project.set("sequences.right.truth", None)
    assert draw("page.html") == (False, False)
    assert draw("table.csv") == (True, False)


def test_an_own_video_is_decoded_once_for_its_pose_and_the_rest_is_made_on_request(project, spots):
    pictures = np.zeros((12, 240, 320, 3), np.uint8)
    pictures[:, 102:118, 150:166] = 255
    write_video(project.folder / "a.mp4", pictures, "libx264", fps=30)
    counting = 'print("decoding", file=open("decoded.txt", "a")); damaged = []'
    project.edit("workflow/scripts/flowpose/io/video/decoding.py", "damaged = []", counting)
    project, folder = replace(project, configfile=None), project.folder / "results/video/a"
    per_video = ["find_people", "assemble_estimates", "refine_pose", "draw_page"]
    planned = project.planned("--config", "video=a.mp4", target="all")
    assert without_settings(planned) == dict.fromkeys([*per_video, "all"], 1) | {"export_pose": 2}
    run = project.snakemake("--quiet=all", "--config", "video=a.mp4", target="all")
    assert run.ok and len(run.text.splitlines()) < 30, run.text
    # The second time is for the overlay.
    assert (project.folder / "decoded.txt").read_text() == "decoding\n" * 2
    for_people = "page.html page.mp4 people.png pose.csv pose.npz"
    others = "estimators logs guided people.h5"
    assert {path.name for path in folder.iterdir()} == {*for_people.split(), *others.split()}
    cached = sorted(path.stem for path in folder.rglob("*.h5"))
    assert cached == ["keypoints", "people", "pose_0", "pose_1"]

    target = "results/video/a/pose.csv"
    planned = project.planned("--config", "video=a.mp4", "height=1.8", target=target)
    assert without_settings(planned) == {"refine_pose": 1, "export_pose": 1}
    planned = project.planned("--config", "video=a.mp4", target="results/video/a/flow/flo")
    assert set(without_settings(planned)) == {
        "extract_frames",
        "estimate_flow",
        "extract_crops",
        "adapt_flow",
        "export_flow",
    }
