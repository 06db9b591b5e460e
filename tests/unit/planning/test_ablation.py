"""The variants that a config's ablation asks for, and how they are refused."""

import copy
from pathlib import Path

import pytest
import yaml

from flowpose.errors import InputError
from flowpose.metrics.sequence import METRICS_BY_NAME
from flowpose.settings import FlowSettings, PoseSettings
from planning.ablation import CONFIGURED, ESTIMATED, expand_variants
from planning.dataset import Dataset
from planning.sharing import find_owner

RECORDING = {"file": "recording.npz", "camera": "cam01"}
SEQUENCE = {"video": "video.mp4", "estimates": RECORDING, "truth": RECORDING}


@pytest.fixture
def raw_config():
    return copy.deepcopy(
        {"dataset": "mine", "sequences": {"walk": SEQUENCE}, "flow": {"weights": "raft.pth"}}
    )


def expand_rows(raw_config, ablation):
    configs, rows = expand_variants(raw_config | {"ablation": ablation})
    return {row.name: (row, configs[row.variant]) for row in rows}


def test_a_variant_is_the_config_with_keys_changed(raw_config):
    raw_config["pose"] = {"follow_flow": False}
    before = copy.deepcopy(raw_config)
    rows = expand_rows(
        raw_config,
        {
            "no repair": {"cycles": 2, "pose": {"repair": False}},
            "fast": {"flow": {"iterations": 3}, "compared_with": "no repair"},
        },
    )
    assert {
        name: (row.variant, row.cycle, row.compared_with) for name, (row, _) in rows.items()
    } == {
        ESTIMATED: ("", 0, None),
        CONFIGURED: ("", 1, ESTIMATED),
        "no repair": ("ablation/no-repair", 2, CONFIGURED),
        "fast": ("ablation/fast", 1, "no repair"),
    }
    assert rows[CONFIGURED][1].pose == PoseSettings(follow_flow=False)
    assert rows["no repair"][1].pose == PoseSettings(follow_flow=False, repair=False)
    assert rows["fast"][1].flow == FlowSettings(weights="raft.pth", iterations=3)
    assert raw_config == before


def test_the_row_of_the_paper_is_the_paper_whatever_the_config_says_of_our_method(raw_config):
    paper = expand_rows(raw_config | {"mode": "paper"}, {})[CONFIGURED][1]
    raw_config |= {"cycles": 3, "height": 1.7, "pose": {"repair": False}}
    raw_config["flow"] |= {"iterations": 6, "precision": "fast", "adaptation": "fuse"}
    row = expand_rows(raw_config, {"paper": {"mode": "paper"}})["paper"][1]
    assert row.model_dump() == paper.model_dump() and row.flow.iterations == 20


def test_a_variant_does_not_inherit_keys_that_it_makes_useless(raw_config):
    raw_config |= {"finetuning": {"epochs": 9}, "pose": {"repair": False}}
    raw_config["flow"]["adaptation"] = "finetune"
    changes = {"flow": {"adaptation": "none"}, "pose": {"smooth": "gaussian"}}
    assert expand_rows(raw_config, {"smoothed": changes})["smoothed"][1].pose.smooth == "gaussian"


def test_a_config_in_paper_mode_can_be_compared_with_flowposes_own(raw_config):
    raw_config |= {"mode": "paper", "paper": {"steps": 9}}
    rows = expand_rows(raw_config, {"own": {"mode": "ours"}, "short": {"paper": {"steps": 3}}})
    assert rows["own"][1].flow.iterations == 6 and rows["own"][0].cycle == 1
    assert [rows[name][1].paper.steps for name in (CONFIGURED, "short")] == [9, 3]


def test_of_both_methods_each_takes_its_own_keys(raw_config):
    raw_config |= {"mode": "both", "height": 1.7, "finetuning": {"epochs": 3}}
    configs, _ = expand_variants(raw_config)
    ours, paper = configs[""], configs["paper"]
    assert (ours.mode, ours.height, ours.cycles, ours.flow.iterations) == ("ours", 1.7, 1, 20)
    assert (paper.mode, paper.finetuning.epochs, paper.cycles) == ("paper", 3, 2)
    with pytest.raises(InputError, match=r"flow.precision: my.py:build offers only exact"):
        expand_variants(raw_config | {"flow": {"model": "my.py:build", "precision": "fast"}})


@pytest.mark.parametrize(
    "keys",
    [
        {},
        {"preset": "video"},
        {"flow": {"model": "ptlflow:gma", "weights": "things"}},
        {"frames": {"jpeg": True}},
    ],
)
def test_both_methods_have_the_same_frames_and_first_flow(raw_config, keys):
    dataset = Dataset(raw_config | {"mode": "both"} | keys)
    for result in ("frames", "flow_0"):
        assert find_owner(dataset, dataset.sequence("paper/walk"), result).variant == ""


def test_only_the_exact_mode_has_the_authors_frames_and_rows_keep_the_frames(raw_config):
    exact, fast = ({"finetuning": {"mode": mode}} for mode in ("exact", "fast"))
    for keys, row, jpeg in (
        ({"mode": "paper"}, exact, False),
        ({"mode": "paper"} | exact, fast, True),
        ({"mode": "both"} | exact, {"cycles": 3}, True),
    ):
        configs, _ = expand_variants(raw_config | keys | {"ablation": {"row": row}})
        assert {config.frames.jpeg for config in configs.values()} == {jpeg}


def test_a_row_that_changes_only_the_network_or_the_estimator_names_it(raw_config):
    network = {"flow": {"model": "ptlflow:gmflow", "weights": "things"}}
    poses = {"estimates": {"pose": {"format": "npz", "file": "poses/{sequence}.npz"}}}
    other = {"flow": {"model": "nets/mine.py:build"}}
    ablation = {"GMFlow": network, "WHAM": poses, "both": network | poses}
    ablation |= {"longer": network | {"cycles": 2}, "mine": other | poses}
    rows = [row for row, _ in expand_rows(raw_config | {"control": True}, ablation).values()]
    assert [(row.label, row.network, row.estimator) for row in rows if row.label is not None] == [
        ("", "RAFT", "MediaPipe"),
        ("without flow", "", "MediaPipe"),
        ("", "GMFlow", "MediaPipe"),
        ("", "RAFT", "WHAM"),
        ("", "GMFlow", "WHAM"),
        ("longer", "GMFlow", "MediaPipe"),
        ("mine", "mine", "WHAM"),
    ]


def test_every_metric_can_be_chosen_and_no_other_name(raw_config):
    expand_variants(raw_config | {"metrics": list(METRICS_BY_NAME)})
    with pytest.raises(InputError, match=r"^metrics.*expected the name of a metric"):
        expand_variants(raw_config | {"metrics": ["mpjpe"]})


def test_the_rows_that_come_with_the_workflow_are_valid_and_differ(raw_config):
    """config/ablation.yaml, which is added to any config."""
    path = Path(__file__).parents[3] / "config" / "ablation.yaml"
    rows = expand_rows(raw_config, yaml.safe_load(path.read_text())["ablation"])
    assert len(rows) == 11
    configs = [config.model_dump_json(exclude={"ablation"}) for name, (_, config) in rows.items()]
    # The config itself is two rows.
    assert len(set(configs)) == 10


@pytest.mark.parametrize(
    ("ablation", "line"),
    [
        (
            {"a": {"pose": {"repiar": 1}}},
            "ablation.a.pose.repiar: unknown key; did you mean repair?",
        ),
        (
            {"a": {"mode": "paper", "pose": {"repair": False}}},
            "ablation.a.pose: no effect in mode: paper",
        ),
        (
            {"a": {"mode": "paper", "flow": {"adaptation": "fuse"}}},
            "ablation.a.flow.adaptation: mode: paper has only finetune or none",
        ),
        (
            {"a": {"paper": {"steps": 9}}},
            "ablation.a.paper: no effect without mode: paper",
        ),
        ({"a": {"frames": {"step": 2}}}, "ablation.a.frames: unknown key; allowed: compared_with"),
        ({"a": {"cycles": 2, "compared_with": "b"}}, "ablation.a.compared_with: no row above has"),
        ({CONFIGURED: {"cycles": 2}}, "ablation.as configured: another row has this name"),
        ({"a b": {"cycles": 2}, "a-b": {"cycles": 3}}, "ablation.a-b: another row has this name"),
        ({"a": {}}, "ablation.a: expected the keys that this variant changes"),
    ],
)
def test_refused(raw_config, ablation, line):
    with pytest.raises(InputError) as error:
        expand_rows(raw_config, ablation)
    assert str(error.value).startswith(line)
