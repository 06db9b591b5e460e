"""With `keep` off, frames and flows are deleted after their use. The other results stay usable."""

import shutil

import pandas as pd
import pytest
from test_verify import verdicts
from toy import TABLE


@pytest.fixture(scope="module")
def lean(finished, tmp_path_factory):
    """A finished project with one sequence and several exports, and with `keep` off."""
    project = finished.copy(tmp_path_factory.mktemp("lean") / "project")
    for folder in ("results", ".snakemake"):
        shutil.rmtree(project.folder / folder)
    config = project.config
    config["keep"] = {"frames": False, "flows": False}
    config["exports"] = ["pose.csv", "flow/flo", "comparison.html", "comparison.mp4"]
    project.write_config(config)
    project.keep_only("right")
    run = project.snakemake(target="all")
    assert run.ok, run.text
    return project


def test_frames_and_flows_are_deleted_and_nothing_is_to_be_done(lean, finished):
    results = lean.folder / "results"
    gone = {"frames.h5", "crops.h5", *(f"flow_{k}.h5" for k in range(3)), "flow_1.pt", "flow_2.pt"}
    left = {path.name for path in results.glob("toy/right/*.*")}
    all_of_it = {path.name for path in (finished.folder / "results").glob("toy/right/*.*")}
    assert left == all_of_it - gone | {
        "pose.csv",
        "small_frames.h5",
        "comparison.html",
        "comparison.mp4",
    }
    flows = [f"{t:06}_{t + 2:06}.flo" for t in range(0, 8, 2)]
    assert sorted(path.name for path in results.glob("toy/right/flow/flo/[!.]*")) == flows
    rows = [(project.folder / TABLE).read_text().splitlines() for project in (lean, finished)]
    assert rows[0][1:4] == rows[1][4:7]
    assert lean.planned(target="all") == {}


def test_what_is_left_is_current(lean):
    found = verdicts(lean)
    assert set(found.values()) == {""} and "toy/right/frames.h5" not in found
    for export in ("flow/flo", "pose.csv", "comparison.html", "comparison.mp4"):
        assert f"toy/right/{export}" in found


def test_what_is_left_is_out_of_date_once_the_video_has_changed(lean, tmp_path):
    """This works although the frames, which link the video to other results, are deleted."""
    project = lean.copy(tmp_path / "project")
    with (project.folder / "inputs" / "right.avi").open("ab") as stream:
        stream.write(b"\0")
    assert verdicts(project)["toy/right/pose_scores.h5"] == "inputs/right.avi has changed"


def test_a_pose_is_exported_without_frames_and_flows(lean):
    for name in ("pose.npz", "pose.coco.json"):
        assert lean.planned(target=f"results/toy/right/{name}") == {"pose_export": 1}
    assert lean.planned(target="results/toy/right/openpose") == {"openpose_export": 1}


def test_what_is_to_look_at_is_made_again_without_frames_and_flows(lean, tmp_path):
    """This applies to a deleted picture, and to a page whose code has changed."""
    project = lean.copy(tmp_path / "project")
    picture, page = (
        project.folder / "results" / "toy" / "right" / name
        for name in ("figure.png", "comparison.html")
    )
    before, old = picture.read_bytes(), "const FRAMES_IN_CHARTS = 200;"
    picture.unlink()
    assert old in page.read_text()
    script = "workflow/scripts/flowpose/viz/comparison_page.html"
    project.edit(script, old, "const FRAMES_IN_CHARTS = 300;")
    run = project.snakemake(target="all")
    assert run.ok and run.jobs() == {"figure": 1, "comparison_page": 1, "all": 1}, run.text
    assert picture.read_bytes() == before
    assert old not in page.read_text()


def test_a_changed_metric_of_poses_needs_no_flows(lean, tmp_path):
    """After an edit of such a metric, no flow is computed again, and only its columns change."""
    project = lean.copy(tmp_path / "project")
    project.edit("workflow/scripts/flowpose/metrics/pose.py", "_PCK_MM = 150", "_PCK_MM = 600")
    before = pd.read_csv(project.folder / TABLE)
    run = project.snakemake()
    assert run.ok and run.jobs() == {"pose_scores": 1, "table": 1, "current_table": 1}, run.text
    after = pd.read_csv(project.folder / TABLE)
    for metric in ("pck_150_percent", "auc_150_percent"):
        assert (after.pop(metric) > before.pop(metric) + 10).all()
    pd.testing.assert_frame_equal(after, before)


def test_a_third_cycle_gives_what_three_at_once_give(lean, finished, tmp_path):
    """The deleted flows on which the third cycle depends are computed again."""
    tables = []
    for name, project in (("lean", lean), ("kept", finished)):
        more = project.copy(tmp_path / name)
        more.write_config(lean.config | {"cycles": 3, "keep": project.config.get("keep", {})})
        run = more.snakemake()
        assert run.ok, run.text
        tables.append(pd.read_csv(more.folder / TABLE))
    assert list(tables[0]["cycle"]) == [0, 1, 2, 3] * 2
    pd.testing.assert_frame_equal(*tables)
