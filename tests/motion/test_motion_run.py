"""The rules that measure a motion and show it."""

import shutil
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from toy import N_FRAMES, SIDE, use_spots
from video_files import decode, write_video


@pytest.fixture
def spots(project):
    use_spots(project)


@pytest.mark.slow
def test_the_page_and_the_overlay_compare_before_and_after_if_there_is_a_table(project):
    folder, target = project.folder / "results/toy/right", "results/toy/right/page.html"
    found = []
    for exports, rule in (("[table.csv]", "draw_page"), ("[page.html]", "measure_motion")):
        run = project.snakemake("--force", "--config", f"exports={exports}", target=target)
        assert run.ok and run.jobs() == {rule: 1}, run.text
        header, _ = decode(folder / "overlay.mp4", range(N_FRAMES // 2))
        page = (folder / "page.html").read_text()
        found.append((max(header.video.size) > SIDE, "MPJPE" in page))
    assert found == [(True, True), (False, False)]


def test_the_measures_alone_need_neither_the_video_nor_a_flow_of_their_own(project):
    (project.folder / "inputs" / "right.avi").unlink()
    run = project.snakemake(target="results/toy/right/motion.csv")
    assert run.ok and run.jobs() == {"measure_motion": 1}, run.text
    assert not (project.folder / "results/toy/right/overlay.mp4").exists()


@pytest.mark.slow
def test_two_own_videos_have_a_page_each_and_a_table_together(project, spots):
    project, folder = replace(project, configfile=None), project.folder / "results" / "video"
    for name, hips in (("monday", 110), ("tuesday", 220)):
        pictures = np.zeros((12, 240, 320, 3), np.uint8)
        pictures[:, hips - 8 : hips + 8, 150:166] = 255
        write_video(project.folder / f"{name}.mkv", pictures, "ffv1", fps=30)
        targets = [
            f"results/video/{file}" for file in ("table.csv", "motion.csv", f"{name}/page.html")
        ]
        run = project.snakemake("--config", f"video={name}.mkv", target=targets)
        assert run.ok and run.text.rstrip().endswith(f"results/video/{name}/page.html"), run.text
        assert ("The legs are not in the picture" in run.text) == (name == "tuesday")
        assert f"results/video/{name}/flow/flo" in (folder / name / "page.html").read_text()
    assert set(pd.read_csv(folder / "table.csv")["sequence"]) == {"tuesday", "mean"}
    assert "monday" not in (folder / "motion.md").read_text()
    run = project.snakemake("--config", "video=tuesday.mkv", target="all_motions")
    assert run.ok and run.jobs() == {}, run.text
    motions = pd.read_csv(folder / "all_motions.csv", index_col=0)
    ankles = motions["left ankle dorsiflexion range (deg)"]
    assert ankles["monday"] < 5 and np.isnan(ankles["tuesday"])
    shutil.rmtree(folder / "monday")
    run = project.snakemake("--config", "video=tuesday.mkv", target=[*targets, "all_motions"])
    assert run.jobs() == {"all_motions": 1}
    assert "monday" not in (folder / "all_motions.md").read_text()


def test_an_own_video_is_decoded_once_for_its_pose_and_the_rest_is_made_on_request(project, spots):
    pictures = np.zeros((12, 240, 320, 3), np.uint8)
    pictures[:, 102:118, 150:166] = 255
    write_video(project.folder / "a.mp4", pictures, "libx264", fps=30)
    counting = 'print("decoding", file=open("decoded.txt", "a")); damaged = []'
    project.edit("workflow/scripts/flowpose/video/decoding.py", "damaged = []", counting)
    project, folder = replace(project, configfile=None), project.folder / "results/video/a"
    per_video = ["find_people", "assemble_estimates", "refine_pose", "measure_motion"]
    planned = project.planned("--config", "video=a.mp4", target="all")
    assert planned == dict.fromkeys([*per_video, "all_motions", "all"], 1)
    run = project.snakemake("--quiet=all", "--config", "video=a.mp4", target="all", fork_jobs=False)
    assert run.ok and len(run.text.splitlines()) < 30, run.text
    # The second time is for the overlay.
    assert (project.folder / "decoded.txt").read_text() == "decoding\n" * 2
    for_people = (
        "motion.csv motion.md overlay.mp4 page.html people.png people.tsv pose.csv pose.npz"
    )
    assert sorted(path.name for path in folder.glob("[!.]*")) == ["cache", *for_people.split()]
    cached = sorted(path.stem for path in folder.glob("cache/*.h5"))
    assert cached == ["keypoints", "people", "pose_0", "pose_1"]

    target = "results/video/a/pose.csv"
    planned = project.planned("--config", "video=a.mp4", "height=1.8", target=target)
    assert planned == {"refine_pose": 1, "measure_motion": 1}
    planned = project.planned("--config", "video=a.mp4", target="results/video/a/flow/flo")
    assert set(planned) == {
        "extract_frames",
        "estimate_flow",
        "extract_crops",
        "adapt_flow",
        "export_flow",
    }
