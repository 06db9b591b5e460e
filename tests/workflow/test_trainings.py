"""What repeats a finished training, in the first cycle and in the second.

The changes are tiny, so only the origin of a result can tell them from rounding.
"""

import shutil

import numpy as np
import pytest
import torch
import yaml
from history import INITIAL_FLOW, WEIGHTS, History
from toy import ESTIMATES

from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.pose_file import read_pose

pytestmark = pytest.mark.slow

LAST_WEIGHTS = WEIGHTS.replace("weights_1", "paper/weights_2")
FLOWS = INITIAL_FLOW, WEIGHTS.replace("weights_1.pt", "flow_1.h5")
POSES = (
    "results/a/right/estimators/toy/pose_0.h5",
    WEIGHTS.replace("weights_1.pt", "paper/pose_1.h5"),
)


def count_trainings(history: History, *arguments: str) -> int:
    """Run both cycles. A new training may give the old weights here, so these are forgotten."""
    (history.folder / "trainings.txt").unlink(missing_ok=True)
    run = history.run(LAST_WEIGHTS, *arguments)
    assert run.ok, run.text
    return len(history.list_trainings())


@pytest.fixture(scope="module")
def trained(tmp_path_factory, installation):
    """The folder of a project that has a file each for the pose, the keypoints and the weights."""
    folder = tmp_path_factory.mktemp("trained")
    history = History(folder, installation)
    history.switch("exclude", "cycles")
    for name in ("metro.npz", "dcpose.json"):
        shutil.copy(installation.inputs / name, folder / "inputs")
    torch.manual_seed(0)
    torch.save(torch.nn.Conv2d(3, 2, 3).state_dict(), folder / "inputs/own.pt")
    config = yaml.safe_load((folder / "a.yaml").read_text())
    config["sequences"]["right"]["estimators"]["toy"] = ESTIMATES["Walking 1"]
    config["flows"]["own"] |= {"weights": "inputs/own.pt", "inference": "exact"}
    (folder / "a.yaml").write_text(yaml.safe_dump(config))
    assert count_trainings(history) == 2
    return folder


@pytest.fixture
def history(trained, tmp_path, installation):
    return History(shutil.copytree(trained, tmp_path / "copy"), installation)


@pytest.fixture
def edit(installation):
    """A function that edits a file in workflow/ until the end of the test."""
    originals = {}

    def edit(name, old, new):
        path = installation.home / "workflow" / name
        originals[path] = path.read_text()
        assert old in originals[path]
        path.write_text(originals[path].replace(old, new, 1))

    yield edit
    for path, text in originals.items():
        path.write_text(text)


def test_new_time_limits_and_other_rounding_train_nothing(history, trained, edit):
    edit("rules/paper.smk", "minutes(480)", "minutes(900)")
    edit("rules/initial.smk", "minutes(120)", "minutes(240)")
    # Nothing tracks this file, so it acts on the flows as other hardware does.
    (history.folder / "gain.json").write_text("1.001")
    (history.folder / "other machine").touch()
    assert count_trainings(history) == 0
    for name in FLOWS:
        with open_flows(trained / name) as old, open_flows(history.folder / name) as new:
            assert not np.array_equal(list(old), list(new))
    for name in POSES:
        old, new = read_pose(trained / name), read_pose(history.folder / name)
        assert np.abs(old.joints_2d - new.joints_2d).max() > 0
    assert (history.folder / LAST_WEIGHTS).read_bytes() == (trained / LAST_WEIGHTS).read_bytes()


def test_touched_and_moved_files_train_nothing_even_in_a_forced_run(history):
    for path in (history.folder / "inputs").rename(history.folder / "moved").iterdir():
        path.touch()
    config = history.folder / "a.yaml"
    config.write_text(config.read_text().replace("inputs/", "moved/"))
    assert count_trainings(history, "--forceall") == 0


def test_an_untracked_edit_of_a_users_network_trains_again_in_a_forced_run(history):
    (history.folder / "gain.json").write_text("1.7")
    assert count_trainings(history, "--forceall") == 2


@pytest.mark.parametrize("name", ["metro.npz", "dcpose.json", "right.avi", "own.pt"])
def test_another_given_file_trains_again(history, name):
    with (history.folder / "inputs" / name).open("ab") as file:
        file.write(b" ")
    assert count_trainings(history) == 2


@pytest.mark.parametrize(
    ("setting", "n_trainings"),
    [
        ("frames={jpeg: true}", 2),
        ("focal_length=400 px", 2),
        ("flows={own: {precision: tf32}}", 2),
        ("finetunings={fast: {loss: l1}}", 2),
        ("refinements={paper: {steps: 6}}", 1),
    ],
)
def test_a_setting_repeats_the_trainings_after_it(history, setting, n_trainings):
    assert count_trainings(history, "--config", setting) == n_trainings


@pytest.mark.parametrize(
    ("module", "n_trainings"),
    [
        ("stages/extract_frames", 2),
        ("people/sources/paper", 2),
        ("stages/estimate_flow", 2),
        ("paper/targets", 2),
        ("stages/estimate_finetuned_flow", 1),
        ("paper/energy", 1),
    ],
)
def test_an_algorithm_repeats_the_trainings_after_it(history, edit, module, n_trainings):
    edit(f"scripts/flowpose/{module}.py", "\nfrom ", "\nEDITED = True\nfrom ")
    assert count_trainings(history) == n_trainings


def test_a_rule_with_another_input_repeats_the_training_after_it(history, edit):
    edit("rules/paper.smk", "otherwise=PAPER_FLOW.current", "otherwise=INITIAL_FLOW")
    assert count_trainings(history) == 1
