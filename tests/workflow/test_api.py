"""The public API: its examples on the demo's clip, and its agreement with the workflow."""

import doctest
import shutil
import subprocess
import sys
from contextlib import chdir
from importlib import import_module
from pathlib import Path

import cv2
import nbformat
import numpy as np
import pandas as pd
import pytest
import torch
from torchvision.models.optical_flow import raft_small
from toy import N_FRAMES, ROOT, Project, copy_sources, new_project, write_inputs

import flowpose
from flowpose.evaluation.metrics.flow import end_point_errors
from flowpose.frames.video.decoding import open_video
from flowpose.geometry.joint_angles import ANGLES, name_angles
from flowpose.geometry.skeletons import MEDIAPIPE_33
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.pose_file import read_pose
from flowpose.labels.datasets.joint_labels import read_multiview
from flowpose.settings import DETECTOR, DOWNLOADS, LANDMARKS

CLIP = f"{DOWNLOADS}/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam01.mp4"
FRAMES = {"rate": 10, "end": 0.5}
MODULES_WITH_EXAMPLES = [
    f"{package}.{path.stem}"
    for package in ("api", "command", "loading")
    for path in sorted(Path(flowpose.__path__[0], package).glob("*.py"))
    if ">>> " in path.read_text()
]


@pytest.fixture(scope="module")
def demo(tmp_path_factory, downloads, shared_folder):
    """The names that the examples in the docstrings use. They run in a copy of the project."""
    folder = tmp_path_factory.mktemp("api") / "project"
    copy_sources(folder)
    video = downloads(CLIP)
    for network in (DETECTOR, LANDMARKS):
        downloads(network)
    (folder / DOWNLOADS).symlink_to(shared_folder / DOWNLOADS)
    torch.manual_seed(0)
    torch.save(raft_small().state_dict(), folder / "raft.pth")
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        clip = flowpose.Clip.from_video(video, frames=FRAMES)
        flows = flowpose.steps.estimate_flow(clip)
        names = {"flowpose": flowpose, "video": video, "weights": folder / "raft.pth"}
        yield names | {"clip": clip, "flows": flows, "pose": flowpose.refine_pose(clip, flows)}


@pytest.mark.slow
@pytest.mark.parametrize("name", [*MODULES_WITH_EXAMPLES, "losses", "people.person"])
def test_the_examples_run(demo, name):
    module = import_module(f"flowpose.{name}")
    result = doctest.testmod(module, extraglobs=demo, optionflags=doctest.ELLIPSIS)
    assert result.attempted and not result.failed


@pytest.mark.release
def test_the_notebook_of_examples_runs(demo):
    """`make test-without-compiler` also runs it after `pip install .`."""
    notebook = nbformat.read(ROOT / "docs/tutorials/example.ipynb", as_version=4)
    Path("docs/tutorials").mkdir(parents=True, exist_ok=True)
    shutil.copy(ROOT / "docs/tutorials/example.ipynb", "docs/tutorials")
    code = "\n".join(cell.source for cell in notebook.cells if cell.cell_type == "code")
    with chdir("docs/tutorials"):
        exec(code, names := {})
    # The page states these numbers.
    errors = names["table"][["mpjpe_mm", "pa_mpjpe_mm"]]
    np.testing.assert_allclose(errors, [[103, 72], [78, 50]], atol=1.5)
    assert names["joints"].shape == names["joints_3d"].shape


def assert_same(pose, flows, folder: Path, pose_file: str, flow_file: str | None) -> None:
    """The results of the API are those in a folder of the workflow, which stores float32."""
    stored = read_pose(folder / pose_file)
    np.testing.assert_allclose(pose.joints_camera, stored.joints_camera, atol=1e-6)
    if flow_file:
        with open_flows(folder / flow_file) as stored:
            np.testing.assert_array_equal(flows, list(stored))


@pytest.mark.slow
def test_the_workflow_finds_the_same_in_an_own_video(demo):
    Path("my.mp4").symlink_to(demo["video"])
    project, frames = Project(Path.cwd(), configfile=None), FRAMES | {"end": 0.3}
    folder = Path("results/video/my/guided/mediapipe.dis.guided-sparse")
    # A study's frames are larger than the API's by default.
    keys = ["videos=my.mp4", "height=1.7", f"frames={frames | {'max_side': 320}}"]
    run = project.snakemake("--config", *keys, target=f"{folder}/dis/flow_1.h5")
    assert run.ok, run.text
    clip = flowpose.Clip.from_video("my.mp4", height=1.7, frames=frames)
    pose = flowpose.refine_pose(clip)
    flows = flowpose.steps.adapt_flow(clip, flowpose.steps.estimate_flow(clip), pose)
    assert_same(pose, flows, folder, "pose_1.h5", "dis/flow_1.h5")
    person = flowpose.video_poses("my.mp4", heights=[1.7], frames=frames)[1]
    np.testing.assert_allclose(person.joints_camera[:, :14], pose.joints_camera, atol=1e-5)


TOY_VIDEO = {
    "trust_inputs": True,
    "fps": 50,
    "crop": [8, 4, 112, 120],
    "frames": {"first": 0, "step": 2},
}
SMALL_RAFT = {"model": "raft_small", "weights": "inputs/raft.pth", "iterations": 2}
PARTS = {
    "estimators": {"own": {"file": "inputs/estimates.npz", "camera": "right"}},
    "flows": {"small": SMALL_RAFT, "whole": SMALL_RAFT | {"inference": "exact"}},
    "finetunings": {"short": {"epochs": 1}, "full": {"mode": "exact", "epochs": 1}},
    "refinements": {"brief": {"steps": 20}},
}
PAPER = {"algorithm": "paper", "refinement": "brief"}
SLOW = pytest.mark.slow


@pytest.fixture(scope="module")
def toy(tmp_path_factory):
    """A project with a folder of images."""
    project = new_project(tmp_path_factory.mktemp("toy") / "project", {})
    write_inputs(project.folder / "inputs")
    (project.folder / "images").mkdir()
    with open_video(project.folder / "inputs/right.avi") as video:
        for n, image in video.read_images(range(N_FRAMES)):
            cv2.imwrite(f"{project.folder}/images/{n}.png", image[..., ::-1])
    return project


@pytest.mark.parametrize(
    ("method", "folder", "pose", "flow"),
    [
        pytest.param(
            {"algorithm": "filter"}, "filter/own.gaussian", "pose.h5", None, id="filter", marks=SLOW
        ),
        pytest.param(
            {"algorithm": "guided", "flow": "small", "refinement": "guided"},
            "guided/own.small.guided",
            "pose_1.h5",
            "small/flow_1.h5",
            id="guided",
            marks=SLOW,
        ),
        pytest.param(
            PAPER | {"flow": "small", "finetuning": "short"},
            "paper/own.small.short/brief",
            "pose_1.h5",
            "flow_2.h5",
            id="paper",
            marks=SLOW,
        ),
        # The quick tests finetune in the exact mode here, and in the fast mode in the toy project.
        pytest.param(
            PAPER | {"flow": "whole", "finetuning": "full", "cycles": 1},
            "paper/own.whole.full",
            "brief/pose_1.h5",
            "flow_1.h5",
            id="exact paper",
        ),
        pytest.param(
            PAPER | {"flow": "dis", "finetuning": "none"},
            ".",
            "paper/own.dis.none/brief/pose_1.h5",
            "flows/dis/flow_0.h5",
            id="paper without finetuning",
            marks=SLOW,
        ),
    ],
)
def test_each_algorithm_agrees_with_the_workflow(toy, monkeypatch, method, folder, pose, flow):
    monkeypatch.chdir(toy.folder)
    method, folder = method | {"estimator": "own"}, Path("results/video/images", folder)
    keys = {"videos": "images", "follow": "own", "device": "cpu", "methods": [method]}
    # The API keeps the flows of the exact mode in float32.
    keys |= {"flow_step_px": 0} if method.get("flow") == "whole" else {}
    toy.write_config(TOY_VIDEO | PARTS | keys)
    run = toy.snakemake(target=[f"{folder}/{file}" for file in (pose, flow) if file])
    assert run.ok, run.text

    keys = {part: PARTS.get(f"{part}s", {}).get(name, name) for part, name in method.items()}
    found_pose, flows, network = run_in_python(**keys)
    assert_same(found_pose, flows, folder, pose, flow)
    if network:
        weights = torch.load(folder / f"weights_{method.get('cycles', 2)}.pt")
        torch.testing.assert_close(network.state_dict(), weights)


@pytest.mark.slow
def test_a_step_of_0_rounds_no_flow(toy):
    methods = [PAPER | {"finetuning": "short", "cycles": 1}, {"algorithm": "guided"}]
    methods.append({"algorithm": "drawn"})
    methods = [method | {"estimator": "own", "flow": "small"} for method in methods]
    keys = {"videos": "images", "follow": "own", "device": "cpu", "methods": methods}
    toy.write_config(TOY_VIDEO | PARTS | keys | {"dataset": "unrounded", "flow_step_px": 0})
    run = toy.snakemake(target="results/unrounded/table.csv")
    assert run.ok, run.text
    files = list(toy.folder.glob("results/unrounded/**/flow_*.h5"))
    assert len(files) == 4
    for file in files:
        with open_flows(file) as flows:
            # The drawn flow has some multiples of 1/128, because the pose is rounded.
            assert np.mean(128 * flows[0] % 1 == 0) < (0.2 if "drawn" in file.name else 0.01), file


def run_in_python(algorithm, estimator, **parts):
    """Run a method on the toy's images. Return its pose, its flows and its network."""
    clip = flowpose.Clip.from_video("images", **TOY_VIDEO, estimator=estimator)
    assert clip.frames[0].shape == (120, 112, 3)
    if algorithm == "guided":
        flows = flowpose.steps.estimate_flow(clip, flow=parts["flow"], device="cpu")
        pose = flowpose.refine_pose(clip, flows)
        flows = flowpose.steps.adapt_flow(clip, flows, pose, crop_flow=parts["flow"], device="cpu")
        return pose, flows, None
    if algorithm == "filter":
        return flowpose.steps.filter_pose(clip), None, None
    if parts["finetuning"] == "none":
        flows = flowpose.steps.estimate_flow(clip, flow=parts["flow"])
        return (
            flowpose.steps.refine_pose_paper(clip, flows, refinement=parts["refinement"]),
            flows,
            None,
        )
    flows, poses, network = flowpose.bootstrap(clip, **parts, device="cpu")
    return poses[-1], flows[-1], network


@pytest.mark.slow
def test_the_command_gives_the_results_of_the_api_without_pytorch_and_snakemake(demo):
    code = "import sys; from flowpose.__main__ import command; command(standalone_mode=False); "
    code += "assert not {'torch', 'snakemake'} & sys.modules.keys()"
    options = "-o out --end 0.1 --height 1.7 --export flo --max-side 320"
    subprocess.run([sys.executable, "-c", code, demo["video"], *options.split()], check=True)
    people = flowpose.video_poses(demo["video"], frames={"end": 0.1}, heights=[1.7])
    flows = flowpose.video_flow(demo["video"], people=people, frames={"end": 0.1}, max_side=320)
    stored = np.load("out/cam01/people/1/pose.npz")["joints_2d_after"]
    np.testing.assert_array_equal(stored, people[1].joints_2d)
    np.testing.assert_array_equal(cv2.readOpticalFlow("out/cam01/flo/000002_000003.flo"), flows[2])


@pytest.mark.slow
def test_the_uncertain_angles_are_those_of_the_exported_file(demo, tmp_path):
    result = flowpose.Person(demo["clip"], demo["pose"])
    result.save(tmp_path / "pose.npz")
    with np.load(tmp_path / "pose.npz") as file:
        expected = name_angles({name: file[f"{name}_uncertain"] for name in ANGLES})
    assert any(mask.any() for mask in expected.values())
    for name, mask in expected.items():
        np.testing.assert_array_equal(result.uncertain[name], mask)
    left_out = result.angles.mask(result.uncertain).isna()
    assert left_out.equals(result.angles.isna() | result.uncertain)


@pytest.mark.slow
def test_the_adapted_flow_follows_the_true_joints_better(demo):
    clip, flows = demo["clip"], demo["flows"]
    truth = read_multiview(ROOT / "resources/demo/multiview.npz", "cam01")
    joints = clip.header.crop.to_frame(truth.joints_2d[clip.header.index])
    before, after = (
        np.nanmean(end_point_errors(np.asarray(item), joints).values)
        for item in (flows, flowpose.steps.adapt_flow(clip, flows, demo["pose"]))
    )
    assert after < 0.7 * before


@pytest.mark.slow
def test_flows_of_another_estimator_need_no_forward_backward_errors(demo):
    flows = np.asarray(demo["flows"])
    pose = flowpose.refine_pose(demo["clip"], flows)
    assert np.abs(pose.joints_camera - demo["pose"].joints_camera).mean() < 0.01
    assert len(flowpose.steps.adapt_flow(demo["clip"], flows, pose)) == len(flows)


@pytest.mark.slow
def test_a_result_is_saved_in_the_format_of_its_suffix(demo):
    result = flowpose.Person(demo["clip"], demo["pose"])
    result.save("pose.npz")
    with np.load("pose.npz") as saved:
        np.testing.assert_allclose(
            saved["joints_3d_after"][:, :14], demo["pose"].joints_camera, atol=1e-5
        )
    result.save(Path("my.csv"))
    assert len(pd.read_csv("my.csv")) >= len(result.time)
    with pytest.raises(flowpose.InputError, match=r"pose.xlsx: .*\.trc"):
        result.save("pose.xlsx")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda demo: flowpose.Clip.from_video("none.mp4", height=170), "height"),
        (lambda demo: flowpose.Clip.from_video("none.mp4", frames={"hz": 9}), "hz: "),
        (
            lambda demo: flowpose.steps.estimate_flow(
                demo["clip"], flow={"model": "dis", "iterations": 3}
            ),
            r"flow.iterations: .*\bdis\b",
        ),
        (
            lambda demo: flowpose.refine_pose(demo["clip"], demo["flows"][1:]),
            r"flows: .*range\(6, 25.*range\(0, 25",
        ),
        (lambda demo: flowpose.bootstrap(demo["clip"], cycles=0), r"cycles: .*\b0\b"),
    ],
)
def test_wrong_arguments_are_named(demo, call, message):
    with pytest.raises(flowpose.InputError, match=message):
        call(demo)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "message"), [("raft_small", ".weights: .*raft_small"), ("folder:a", ": .*folder")]
)
def test_a_wrong_flow_for_the_crops_is_refused(demo, model, message):
    arguments = demo["clip"], demo["flows"], demo["pose"]
    with pytest.raises(flowpose.InputError, match=f"^crop_flow{message}"):
        flowpose.steps.adapt_flow(*arguments, crop_flow={"model": model})


@pytest.mark.release
def test_mediapipes_landmarks_give_the_same_as_arrays_as_files_and_from_a_model(demo, tmp_path):
    recording = np.load(file := ROOT / "resources/demo/mediapipe.npz")
    joints, points, scores = (recording[name][0] for name in ("world_m", "image_px", "visibility"))
    keypoints = np.dstack([points, scores])
    arrays = {"joints_3d": joints, "joints_2d": points, "confidence": scores}
    np.savez(tmp_path / "named.npz", joints=MEDIAPIPE_33.joints, **arrays)
    estimators = [
        {"file": file, "camera": "cam01"},
        {"format": "npz", "file": tmp_path / "named.npz"},
        {"model": lambda _: zip(joints, keypoints, strict=True), "skeleton": "mediapipe33"},
    ]
    keys = {"crop": None, "frames": {"step": 1, "count": 20, "max_side": None}}
    clips = [flowpose.Clip.from_video(demo["video"], estimator=item, **keys) for item in estimators]
    inputs = list(clips[0].frames), clips[0].header.video.fps, joints[:20], keypoints[:20]
    clips.append(flowpose.Clip.from_arrays(*inputs, skeleton="mediapipe33"))
    expected, *others = (flowpose.refine_pose(clip).joints_3d for clip in clips)
    for refined in others:
        np.testing.assert_allclose(refined, expected, atol=1e-3)
    in_camera = flowpose.Clip.from_arrays(*inputs, skeleton="mediapipe33", axes="camera")
    assert not in_camera.pose.traits.needs_lifting
