"""A config that does not fit its files ends the planning. The message names the key."""

from pathlib import Path

import plans
import pytest
import yaml
from plans import touch
from test_settings import nested
from toy import CONFIG, ROOT, TABLE, VIDEOS

from flowpose.settings import merge


@pytest.fixture(autouse=True)
def inputs(tmp_path, monkeypatch):
    """The files of the toy project. The planning does not open them."""
    monkeypatch.chdir(tmp_path)
    others = "metro.npz dcpose.json estimates.npz truth.npz raft.pth"
    touch(*(f"inputs/{name}" for name in (*VIDEOS.values(), *others.split())))


def plan(config, target=TABLE):
    """List the rules that lead to a target."""
    return {job.rule for job in plans.plan(config, [target]).values()} - {"write_settings"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "path", "nearby"),
    [
        ("sequences.right.video", "inputs/rihgt.avi", "inputs/right.avi"),
        ("sequences.right.true_flow.folder", "input/flow", "inputs"),
        ("sequences.right.truth.file", "results2/thruth.npz", "results2/truth.npz"),
        ("flows.small.weights", "resources/downloads/rft/a.pth", "resources/downloads/raft"),
    ],
)
def test_a_path_that_leads_nowhere_ends_the_plan(key, path, nearby):
    """Targets that do not need this file can be planned."""
    touch(nearby)
    config = merge(CONFIG, nested(key, path))
    with pytest.raises(SystemExit, match=rf"{key}: {path}: .*{nearby}"):
        plan(config)
    assert plan(config, "results/toy/Walking 1/truth.h5") == {"extract_frames", "assemble_truth"}


@pytest.mark.parametrize(
    ("target", "message"),
    [
        ("methods/our/pose.npz", "methods/our.*methods/guided/"),
        ("methods/filter/flow/flo", "filter: .*flow"),
    ],
)
def test_an_export_that_no_method_has_is_refused(target, message):
    with pytest.raises(SystemExit, match=message):
        plan(CONFIG, f"results/toy/right/{target}")


def test_a_folder_needs_images_or_videos():
    Path("empty").mkdir()
    with pytest.raises(SystemExit, match=r"empty: .*videos"):
        plan({"videos": "empty"})


def test_weights_among_the_results_are_refused():
    """Snakemake would find a cycle, and silently leave out the finetuning that makes them."""
    with pytest.raises(SystemExit, match=r"flows.small.weights: .*weights_1.pt.*results/toy"):
        plan(merge(CONFIG, nested("flows.small.weights", "./results/toy/right/weights_1.pt")))


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"threedpw": {"split": "train"}}, r"data/3dpw/sequenceFiles/train: .*\.pkl"),
        (
            {"threedpw": {"videos": ["flat"]}},
            r"threedpw.videos: .*flat\b.*downtown_00, flat_guitar_01",
        ),
        ({"threedpw": {}, "person": 2}, "person: .*threedpw"),
    ],
)
def test_a_wrong_key_of_3dpw_is_named(keys, message):
    touch(
        *(f"data/3dpw/sequenceFiles/test/{name}.pkl" for name in ("downtown_00", "flat_guitar_01"))
    )
    with pytest.raises(SystemExit, match=message):
        plan({"dataset": "3dpw"} | keys)


def test_an_action_of_human36m_without_a_video_is_named():
    touch(*(f"data/h36m/{subject}/Videos/Walking.60457274.mp4" for subject in ("S9", "S11")))
    touch("data/h36m/data_3d_h36m.npz", "data/h36m/data_2d_h36m_gt.npz")
    config = yaml.safe_load((ROOT / "config/h36m.yaml").read_text())
    with pytest.raises(SystemExit, match=r"human36m.actions: .*S9.*S11.*Walking 3"):
        plan(merge(config, nested("human36m.actions", ["Walking 3"])))
