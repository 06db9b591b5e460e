"""The rules that show a result, and what a run on an own video makes."""

from dataclasses import replace

import numpy as np
import pytest
from page_content import read_data
from toy import N_FRAMES, SIDE, use_spots
from toy_jobs import without_settings
from video_files import decode, write_video


@pytest.mark.slow
def test_the_page_has_the_flow_and_with_a_truth_the_errors(project):
    folder, target = project.folder / "results/toy/right", "results/toy/right/page.html"
    project.keep_only("right")

    def draw():
        run = project.snakemake(target=target)
        assert run.ok, run.text
        header, _ = decode(folder / "page.mp4", range(N_FRAMES // 2))
        return max(header.video.size) > SIDE, "MPJPE" in (folder / "page.html").read_text()

    assert draw() == (True, True)
    project.set("sequences.right.truth", None)
    assert draw() == (True, False)
    assert read_data(folder / "page.html")["links"] == []
    project.set("exports", ["table.csv", "page.html", "pose.bvh", "flow/flo"])
    draw()
    assert read_data(folder / "page.html")["links"] == ["flow/flo", "pose.bvh"]
    # Only the page was asked for.
    assert (folder / "pose.bvh").is_file() and any((folder / "flow/flo").glob("*.flo"))


@pytest.mark.slow
def test_a_study_of_one_video_has_its_page_and_a_new_height_repeats_little(project):
    use_spots(project)
    pictures = np.zeros((6, 240, 320, 3), np.uint8)
    pictures[:, 102:118, 150:166] = 255
    write_video(project.folder / "a.mp4", pictures, "libx264", fps=30)
    project, folder = replace(project, configfile=None), project.folder / "results/video/a"
    run = project.snakemake("--quiet=all", "--config", "videos=a.mp4", target="all")
    assert run.ok and len(run.text.splitlines()) < 30, run.text
    assert {"page.html", "people.png", "pose.csv"} < {path.name for path in folder.iterdir()}
    links = read_data(folder / "page.html")["links"]
    assert "peaks.csv" in links and all((folder / link).exists() for link in links)

    target = "results/video/a/pose.csv"
    planned = project.planned("--config", "videos=a.mp4", "height=1.8", target=target)
    assert without_settings(planned) == {"refine_pose": 1, "export_pose": 1}
    paper = "methods=[{algorithm: paper}]"
    assert project.planned("--config", "videos=a.mp4", paper, target="all").keys() >= {"finetune"}
