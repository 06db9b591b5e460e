"""`make table` and `make video` are calm, and each failure ends with its reason."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import cv2
import numpy as np
import pytest
from fake_mediapipe import BODY
from forked_snakemake import run_snakemake
from toy import ROOT, use_spots
from video_files import write_video

from flowpose.io.storage.pose_file import read_video_poses

pytestmark = pytest.mark.slow


def start_make(project, *arguments):
    """Start make with the packages of the tests."""
    for name in ("Makefile", "maintainers.mk"):
        shutil.copy(ROOT / name, project.folder)
    command = ["make", "--no-print-directory", "--old-file=.venv/workflow", "--old-file=.venv/pose"]
    command += [f"BIN={Path(sys.executable).parent}", "CORES=2", *arguments]
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    return subprocess.Popen(command, cwd=project.folder, start_new_session=True, **pipes)


def finish(process):
    """Return the exit code of make, and its lines."""
    lines = process.communicate(timeout=600)[0].decode().strip().split("\n")
    return process.returncode, lines


def make_table(project):
    return finish(start_make(project, "table", f"CONFIG={project.configfile}"))


def test_a_run_has_one_bar_its_table_and_two_paths(project):
    project.set("exports", ["table.csv", "page.html"])
    project.keep_only("right")
    code, lines = make_table(project)
    assert code == 0 and len(lines) < 50, lines
    (bar,) = (line for line in lines if " steps, " in line)
    assert re.search(r" (\d+)/\1 steps", bar)
    assert lines[-2] == "Figure: results/toy/figure.png" and lines[-1].endswith("/page.html")
    assert any(line.startswith("| initial estimate") for line in lines)
    assert (
        "Method: algorithm guided" in (project.folder / "results/toy/right/page.html").read_text()
    )
    assert make_table(project)[1][-1].startswith("Nothing to be done")

    # It needs neither targets nor --cores.
    arguments = ["--configfile", project.configfile, "--report", "report.html"]
    code, text = run_snakemake(arguments, project.folder)
    assert code == 0, text
    report = (project.folder / "report.html").read_text()
    assert "results/toy/figure.png" in report and "results/toy/right/page.html" in report


def test_a_failed_run_ends_with_the_reason_and_the_log(project):
    project.keep_only("right")
    (project.folder / "inputs/right.avi").write_text("no video")
    code, lines = make_table(project)
    assert code != 0 and len(lines) < 20, lines
    log, _, reason = lines[-2].partition(": ")
    assert "right.avi" in reason and reason in (project.folder / log).read_text()


def test_a_run_that_cannot_start_says_why(project):
    locks = project.folder / ".snakemake/locks"
    locks.mkdir(exist_ok=True, parents=True)
    (locks / "0.output.lock").write_text("results/table.csv\n")
    (project.folder / "results/table.csv").unlink()
    code, lines = make_table(project)
    assert code != 0 and "--unlock" in " ".join(lines), lines


def test_an_error_of_yaml_has_its_file_and_line(project):
    (project.folder / "config/config.yaml").write_text("dataset: a\nframes: {step: 2\nfps: 3\n")
    for config in ("", "config/config.yaml"):
        code, lines = finish(start_make(project, "table", f"CONFIG={config}"))
        assert code and len(lines) < 5, lines
        assert re.search("config/config.yaml, line 3: not valid YAML: .* from line 2", lines[-2])


@pytest.mark.parametrize(
    ("before", "within", "reason"),
    [
        ("import nmpy", "pass", "No module named 'nmpy'\n    filter_pose.py: import nmpy"),
        ("os.kill(os.getpid(), 9)", "pass", r"filter_pose: ended by a signal \(Killed"),
        ("", "os.kill(os.getpid(), 9)", "killed, probably because the machine ran out of memory"),
        ("", "os.kill(os.getpid(), 4)", "crashed: Illegal instruction"),
        ("exit()", "pass", "MissingOutputException in rule filter_pose"),
    ],
)
def test_a_job_without_an_error_in_its_log_has_a_reason_below_the_bar(
    project, before, within, reason
):
    project.keep_only("right")
    script = f"import os, jobs\n{before}\nwith jobs.job(snakemake):\n    {within}\n"
    (project.folder / "workflow/scripts/filter/filter_pose.py").write_text(script)
    code, lines = make_table(project)
    assert code and len(lines) < 10, lines
    assert re.search(reason, "\n".join(lines).rpartition(" steps, ")[2]), lines


def test_ctrl_c_while_a_job_starts_prints_one_line(project):
    script = "import time\nopen('started', 'w')\ntime.sleep(100)\n"
    (project.folder / "workflow/scripts/filter/filter_pose.py").write_text(script)
    process = start_make(project, "table", f"CONFIG={project.configfile}")
    while not (project.folder / "started").exists() and process.poll() is None:
        time.sleep(0.1)
    os.killpg(process.pid, signal.SIGINT)
    code, lines = finish(process)
    assert code and len(lines) <= 4 and lines[-2].startswith("Interrupted. Run the same"), lines


def test_everybody_is_in_the_scene_of_a_video_and_one_failure_spares_the_others(project):
    """One spot rests. A second one enters 2.6 m to its right, in frame 6."""
    use_spots(project)
    images = np.zeros((24, 240, 320, 3), np.uint8)
    images[:, 100:112, 80:92] = images[6:, 100:112, 236:248] = 255
    (project.folder / "my clips").mkdir()
    write_video(project.folder / "my clips/two.mkv", images, "ffv1", fps=30)
    keys = "KEYS='exports=[page.html, pose.coco.json, pose.bvh, pose.trc, whole_flow/flo]'"
    scene = project.folder / "results/video/two/scene"
    link = f"Open in a browser: {(scene / 'page.html').resolve().as_uri()}"

    code, lines = finish(start_make(project, "video", "VIDEO=my clips", keys))
    assert code == 0 and len(lines) <= 15 and lines[-1] == link, lines
    assert "MB of disk" in lines[1] and "add exports=[pose.npz] to KEYS" in lines[2]
    assert "shows the people 1 and 2" in (scene / "page.html").read_text()
    annotations = json.loads((scene / "people/pose.coco.json").read_text())["annotations"]
    assert [item["track_id"] for item in annotations] == [1] * 24 + [2] * 18
    for suffix, columns in (("bvh", slice(0, 3)), ("trc", slice(8, 11))):
        texts = [(scene / f"people/{n}/pose.{suffix}").read_text() for n in (1, 2)]
        hips = np.array([text.splitlines()[-1].split()[columns] for text in texts], float)
        assert np.linalg.norm(hips[0] - hips[1]) == pytest.approx(2.6, abs=0.3)
    assert "Frames: 24" in (scene / "people/2/pose.bvh").read_text()
    flows = sorted(scene.glob("whole_flow/flo/*.flo"))
    assert len(flows) == 23 and cv2.readOpticalFlow(str(flows[0])).shape == (240, 320, 2)
    kept = {path.stem: path.stat().st_mtime for path in scene.parent.rglob("*.h5")}
    assert kept.keys() == {"people", "poses", "flow", "whole_flow"}
    assert kept["poses"] < kept["flow"]

    code, lines = finish(start_make(project, "video", "VIDEO=my clips", keys))
    assert code == 0 and lines[-1] == link and " 1/1 steps" in "".join(lines), lines

    (project.folder / "my clips/bad.mp4").write_text("no video")
    fault = "            try:\n                1 / (number - 1)\n"
    project.edit("workflow/scripts/flowpose/stages/refine_people.py", "            try:\n", fault)
    code, lines = finish(start_make(project, "video", "VIDEO=my clips", "KEYS=heights=[1.7,1.8]"))
    assert code and lines[-3] == link and re.match("bad: .*not a video", lines[-2]), lines
    warning, page = "person 1: left out", (scene / "page.html").read_text()
    assert f"Warning: two: {warning}" in "".join(lines) and warning in page
    assert "This page shows person 2" in page
    assert sorted(path.name for path in scene.glob("people/*/*")) == ["pose.csv", "pose.npz"]
    assert (scene.parent / "people.h5").stat().st_mtime == kept["people"]


# The pose of the person on the right is larger by a tenth.
MODEL = """
import numpy as np

def build(device):
    body = np.load("body.npy")
    return lambda frames, boxes=[[0]] * 12: (body * (1.1 if box[0] > 160 else 1) for box in boxes)
"""


def run_model(project, boxes, model=MODEL, estimator=None, **keys):
    """Run the target `video` on two spots. Return the run, and the poses."""
    use_spots(project)
    images = np.zeros((12, 240, 320, 3), np.uint8)
    images[:, 100:112, 100:112] = images[:, 100:112, 236:248] = 255
    write_video(project.folder / "two.mkv", images, "ffv1", fps=30)
    np.save(project.folder / "body.npy", BODY)
    (project.folder / "mine.py").write_text(model)
    pose = {"model": "mine.py:build", "skeleton": "mediapipe33", "axes": "camera", "boxes": boxes}
    config = {"video": "two.mkv", "people": 5, "exports": ["pose.npz"]} | keys
    config["estimators"] = {"mine": {"pose": pose} | (estimator or {})}
    project.write_config(config | {"methods": [{"algorithm": "guided", "estimator": "mine"}]})
    run = project.snakemake(target="video")
    assert run.ok, run.text
    return run, read_video_poses(project.folder / "results/video/two/scene/poses.h5")


@pytest.mark.parametrize(("boxes", "sizes"), [(True, [1, 1.1]), (False, [1])])
def test_a_model_runs_for_each_person_only_if_it_gets_their_boxes(project, boxes, sizes):
    run, poses = run_model(project, boxes)
    assert "estimate_video_flow" not in run.jobs()
    people = poses.people.values()
    assert [person.initial.joints_3d[0, 0, 1] / 0.8 for person in people] == pytest.approx(sizes)
    assert ("set boxes: true" in run.text) != boxes


def test_a_model_that_fails_for_one_person_spares_the_other_and_the_export(project):
    keys = {"frames": {"step": 2, "count": 4}, "exports": ["whole_flow/flo"]}
    _, poses = run_model(project, True, MODEL.replace("1.1", "1 / 0"), **keys)
    assert list(poses.people) == [1] and poses.people[1].header.index.tolist() == [0, 2, 4, 6]
    assert re.search("person 2: .*division by zero", " ".join(poses.warnings), re.S)
    assert len(list(project.folder.glob("results/video/two/scene/whole_flow/flo/*.flo"))) == 6


KEYPOINTS = """
def keypoints(device):
    rows = 60 * np.load("body.npy")[:, :2] + [[[242, 106]], [[106, 106]]]
    return lambda frames: (rows for _ in frames)
"""


def test_a_pose_in_boxes_is_matched_with_the_keypoints_of_everybody(project):
    keypoints = {"model": "mine.py:keypoints", "skeleton": "mediapipe33"}
    _, poses = run_model(project, True, MODEL + KEYPOINTS, {"keypoints": keypoints})
    x = [p.header.crop.to_video(p.refined.joints_2d)[..., 0].mean() for p in poses.people.values()]
    assert x == pytest.approx([106, 242], abs=5), poses.warnings
