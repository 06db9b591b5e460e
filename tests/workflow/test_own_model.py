"""docs/how-to/own-model.md: a user's pose model as a job, its examples, and a rule that makes a
file."""

import re
import subprocess
import sys

import numpy as np
import pytest
from code_edits import append_code
from fake_mediapipe import BODY
from toy import CONFIG, ROOT, new_project, use_spots
from toy_jobs import without_settings
from video_files import write_video

from flowpose.io.storage.people_file import read_people
from flowpose.io.storage.pose_file import read_pose, read_track

# It replays the toy's estimates.
MODEL = """
import os, numpy as np
from camera import RIGHT

def build(device, weights):
    assert device == "cpu"
    os.chdir("config")
    arrays = np.load(weights)

    def estimate(frames):
        for t, frame in enumerate(frames):
            yield arrays["world_m"][RIGHT, t], arrays["image_px"][RIGHT, t]

    return estimate
"""
# Its keypoints are the corners of the box.
WITH_BOXES = """
def build_detector(device, weights):
    score = float(open(weights).read())

    def detect(image):
        columns = image.any((0, 2)).nonzero()[0]
        return [[x - 16, 176, x + 32, 312, score] for x in columns[:1]]

    return detect

def build(device):
    print("Loading the weights")
    return lambda frames, boxes: (box if box is None else box.reshape(2, 2) for box in boxes)
"""
KEYS = {"model": "mine.py:build", "skeleton": "mediapipe33", "weights": "weights.npz"}
METHOD = {"algorithm": "guided", "flow": "dis", "crop_flow": "none", "refinement": "guided-sparse"}


def locate_pose(estimator):
    return f"results/toy/right/guided/{estimator}.dis.guided-sparse/pose_1.h5"


@pytest.fixture
def study(project):
    """Two estimators with one model, beside the toy's file of the same estimates."""
    for name, text in {"mine.py": MODEL, "camera.py": "RIGHT = 1", "mine.txt": ""}.items():
        (project.folder / name).write_text(text)
    np.savez(project.folder / "weights.npz", **np.load(project.folder / "inputs/estimates.npz"))
    project.keep_only("right")
    project.set(
        "estimators", {"mine": KEYS, "good": KEYS | {"error_mm": 20, "files": ["mine.txt"]}}
    )
    project.set("methods", [METHOD | {"estimator": ["toy", "mine", "good"]}])
    return project


@pytest.mark.release
def test_a_model_runs_once_and_a_new_error_repeats_only_the_refinement(study):
    poses = list(map(locate_pose, ("toy", "mine", "good")))
    run = study.snakemake(target=poses)
    assert run.ok and run.jobs()["run_pose_model"] == 1, run.text
    toy, mine, good = (read_pose(study.folder / path).joints_3d for path in poses)
    np.testing.assert_allclose(mine, toy, atol=1e-3)
    assert np.abs(good - toy).max() > 0.01
    study.edit("mine.py", "def build", "# A remark.\ndef build")
    study.set("estimators.good.error_mm", 30)
    assert without_settings(study.planned(target=poses)) == {"refine_pose": 1}


@pytest.mark.slow
def test_its_code_weights_and_files_repeat_a_model_but_other_frames_do_not(study):
    study.set("methods", [{"algorithm": "initial", "estimator": ["mine", "good"]}])
    assert study.snakemake().ok
    for name in ("mine.py", "camera.py", "weights.npz", "mine.txt"):
        content = (path := study.folder / name).read_bytes()
        path.write_bytes(content + b"\nx = 1")
        assert study.planned()["run_pose_model"] == 1, name
        path.write_bytes(content)
    assert study.planned() == {}
    study.set("frames.step", 1)
    assert "run_pose_model" not in study.planned()

    study.edit("camera.py", "1", "2")
    run = study.snakemake()
    reason = r"mine.py:build, frame 0: IndexError: .*\n    mine.py, line 12: yield arrays"
    assert not run.ok and re.search(rf"\.log: run_pose_model right \S+: {reason}", run.text)
    (study.folder / "weights.npz").unlink()
    assert "weights: weights.npz: " in study.snakemake().text
    (study.folder / "mine.py").unlink()
    assert "estimators.mine.pose.model: mine.py:build: " in study.snakemake().text


@pytest.fixture(scope="module")
def boxed(tmp_path_factory):
    """A spot enters a video of 60 Hz in frame 24. A model has got its boxes."""
    keys = {"model": "mine.py:build", "skeleton": ["l_hip", "r_hip"], "boxes": True}
    config = {"videos": "spot.mkv", "estimators": {"mine": {"keypoints": keys}}}
    config["detector"] = {"model": "mine.py:build_detector", "weights": "score.txt"}
    config["methods"] = [METHOD | {"estimator": "mine"}]
    project = new_project(tmp_path_factory.mktemp("boxed") / "project", config)
    use_spots(project)
    (project.folder / "mine.py").write_text(WITH_BOXES)
    (project.folder / "score.txt").write_text("1")
    images = np.zeros((80, 480, 640, 3), np.uint8)
    for t in range(24, 80):
        images[t, 232:248, 200 + 2 * t : 216 + 2 * t] = 255
    write_video(project.folder / "spot.mkv", images, "ffv1", pixels="yuv444p", fps=60)
    run = project.snakemake("--until", "run_pose_model")
    assert run.ok and "Loading the weights" not in run.text, run.text
    (log,) = project.folder.glob("results/video/spot/logs/run_pose_model.*.log")
    assert "Loading the weights" in log.read_text()
    return project


@pytest.mark.release
def test_an_edit_of_the_detector_tracks_again_and_a_model_can_do_without_a_gpu(boxed, tmp_path):
    project = boxed.copy(tmp_path / "project")
    assert "find_people" not in project.planned()
    project.edit("score.txt", "1", "0.9")
    assert project.planned()["find_people"] == 1
    project.edit("score.txt", "0.9", "1")
    project.edit("mine.py", "176", "175")
    project.set("estimators.mine.keypoints.gpu", False)
    text = project.snakemake("--dry-run", "--config", "device=cuda").text
    for rule, gpus in ("find_people", 1), ("run_pose_model", 0):
        assert re.search(rf"rule {rule}:\n( .*\n)* .*gpu={gpus}", text), text


@pytest.mark.release
def test_with_device_cuda_only_a_model_without_a_gpu_runs_on_the_cpu(boxed, tmp_path, monkeypatch):
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "")
    project = boxed.copy(tmp_path / "project")
    options = [
        "--forcerun",
        "run_pose_model",
        "--until",
        "run_pose_model",
        "--config",
        "device=cuda",
    ]
    run = project.snakemake("--set-resources", "run_pose_model:gpu=0", *options)
    assert not run.ok and "this job needs a GPU" in run.text, run.text
    project.set("estimators.mine.keypoints.gpu", False)
    run = project.snakemake(*options)
    assert run.ok and "run_pose_model" in run.jobs(), run.text


@pytest.mark.release
def test_a_single_pose_is_never_given_to_two_people(study):
    video = CONFIG["sequences"]["right"]["video"]
    study.set("sequences", {f"p{n}": {"video": video, "person": n} for n in (1, 2)})
    study.set("estimators", {"mine": {"pose": KEYS}})
    study.set("methods", [METHOD | {"estimator": "mine"}])
    run = study.snakemake("--dry-run")
    assert re.search("estimators.mine.pose: .*p1.*p2.*boxes: true", run.text), run.text


@pytest.mark.release
def test_a_model_gets_the_tracked_persons_box_in_every_frame(boxed):
    (file,) = boxed.folder.glob("results/video/spot/models/mine-*.h5")
    output, people = read_people(file, "keypoints"), read_people(file.parents[1] / "people.h5")
    assert output.frames.tolist() == list(range(24, 79))
    assert people.frames.tolist() == list(range(24, 80, 2))
    corners = output.joints_2d
    low, high = corners[::2, :1], corners[::2, 1:]
    assert ((low < people.joints_2d) & (people.joints_2d < high)).all()
    np.testing.assert_allclose(np.diff(corners.mean(1)[:, 0]), 2, atol=1)


WHOLE_BODY = """
import numpy as np

def build(device):
    body = np.load("body.npy")
    place = lambda box: (body, box.reshape(2, 2).mean(0) + 80 * body[:, :2])
    return lambda frames, boxes: (box if box is None else place(box) for box in boxes)
"""


@pytest.mark.release
def test_a_models_pose_in_the_boxes_of_an_unsure_track_is_unsure(boxed, tmp_path):
    project = boxed.copy(tmp_path / "project")
    low_score = "import fake_mediapipe; fake_mediapipe.SCORE = 0.3\nbar ="
    project.edit("workflow/scripts/stages/find_people.py", "bar =", low_score)
    (project.folder / "whole.py").write_text(WHOLE_BODY)
    np.save(project.folder / "body.npy", BODY)
    keys = {"model": "whole.py:build", "skeleton": "mediapipe33", "boxes": True}
    project.set("estimators", {"mine": keys})
    run = project.snakemake("--until", "assemble_estimates")
    assert run.ok and re.search("person 1: .*unsure", run.text), run.text
    (file,) = project.folder.rglob("mine/pose_0.h5")
    np.testing.assert_allclose(read_track(file).scores, [0.3] * 28, atol=1e-6)


@pytest.mark.release
def test_on_a_cluster_it_gets_a_gpu_between_the_tracker_and_the_short_jobs(boxed):
    options = "--profile", "profiles/generic", "--config", "device=cuda"
    run = boxed.snakemake("--dry-run", "--forceall", *options)
    assert run.ok and re.search(r"rule run_pose_model:\n( .*\n)* .*gpu=1", run.text), run.text


@pytest.fixture(scope="module")
def packages(tmp_path_factory):
    """A folder with the packages of the examples."""
    folder = tmp_path_factory.mktemp("examples") / "site-packages"
    install = [sys.executable, "-m", "uv", "pip", "install", "--quiet", "--target", folder]
    subprocess.run([*install, "transformers==5.27.1", "onnxruntime==1.32.0"], check=True)
    subprocess.run([*install, "--no-deps", "rtmlib==0.0.16"], check=True)
    return folder


RANDOM_WEIGHTS = {
    "vitpose": """
import transformers as t
backbone = t.VitPoseBackboneConfig(hidden_size=24, num_hidden_layers=1, out_indices=[1])
config = t.VitPoseConfig(backbone_config=backbone, num_labels=17)
t.VitPoseForPoseEstimation(config).save_pretrained("weights")
t.VitPoseImageProcessor().save_pretrained("weights")
""",
    "rtmlib": """
import torch
class Network(torch.nn.Linear):
    def forward(self, images):
        return super().forward(images.mean((2, 3))).sigmoid().view(1, 17, -1).split([384, 512], -1)
torch.onnx.export(Network(3, 17 * 896), torch.ones(1, 3, 256, 192), "weights", dynamo=False)
""",
}


@pytest.mark.release
@pytest.mark.parametrize("tool", RANDOM_WEIGHTS)
def test_an_example_finds_keypoints_in_the_box_with_random_weights(boxed, packages, tool, tmp_path):
    project = boxed.copy(tmp_path / "project")
    # The packages must not get into this process, or replace those that are installed.
    start = f"import site, torch; site.addsitedir({str(packages)!r}); torch.manual_seed(0)\n"
    subprocess.run(
        [sys.executable, "-c", start + RANDOM_WEIGHTS[tool]], cwd=project.folder, check=True
    )
    example = (ROOT / f"docs/examples/estimators/with_{tool}.py").read_text()
    (project.folder / "example.py").write_text(start + example)
    keys = {"model": "example.py:build", "skeleton": "coco17", "boxes": True, "weights": "weights"}
    project.set("estimators.mine.keypoints", keys)
    run = project.snakemake("--until", "run_pose_model")
    assert run.ok, run.text
    files = sorted(project.folder.glob("results/video/spot/models/*.h5"))
    example, boxes = (read_people(file, "keypoints") for file in files)
    assert example.frames.tolist() == list(range(24, 79))
    points, corners = example.joints_2d, boxes.joints_2d
    # Both tools enlarge the box by a quarter.
    offsets = (points - corners.mean(1, keepdims=True)) / np.ptp(corners, 1).max()
    assert np.mean(np.abs(offsets) < 0.85) > 0.9 and offsets.std() > 0.1


@pytest.mark.release
def test_a_rule_of_the_users_may_make_an_estimate_and_make_it_again(project):
    project.keep_only("right")
    project.set("sequences.right.estimators.toy.file", "results/made/{sequence}.npz")
    project.set("methods", CONFIG["methods"][:1])
    rule = "rule mine:\n  input: 'inputs/estimates.npz'\n  output: 'results/made/{sequence}.npz'\n"
    (project.folder / "mine.smk").write_text(rule + "  shell: 'cp {input} {output}'\n")
    run = project.snakemake()
    assert not run.ok and "results/made/right.npz" in run.text
    append_code(project.folder / "Snakefile", 'include: f"{HOME}/mine.smk"')
    run = project.snakemake()
    assert run.ok and project.planned() == {}, run.text
    before = project.read_table()["mpjpe_mm"]

    arrays = dict(np.load(file := project.folder / "inputs/estimates.npz"))
    np.savez(file, **arrays | {"world_m": 0.9 * arrays["world_m"]})
    run = project.snakemake()
    assert run.ok and (project.read_table()["mpjpe_mm"] != before).all(), run.text

    for path in (file, project.folder / "results/made/right.npz"):
        path.unlink()
    assert not project.snakemake().ok
