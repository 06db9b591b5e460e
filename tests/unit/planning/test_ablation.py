"""The variants that a config's ablation asks for, and how they are refused."""

import copy
from pathlib import Path

import pytest
import yaml

from flowpose.errors import InputError
from planning.ablation import CONFIGURED, ESTIMATED, expand_variants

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
            "fast": {"flow": {"updates": 6}, "compared_with": "no repair"},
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
    own = rows[CONFIGURED][1]
    assert own["pose"] == {"network": True, "repair": True, "follow_flow": False, "smooth": None}
    assert rows["no repair"][1]["pose"] == own["pose"] | {"repair": False}
    assert rows["fast"][1]["flow"] == own["flow"] | {"updates": 6}
    assert raw_config == before


def test_paper_mode_has_defaults_of_its_own(raw_config):
    config = expand_rows(raw_config, {"paper": {"mode": "paper"}})["paper"][1]
    assert config["paper"]["weights"]["keypoints"] == 0.01 and config["cycles"] == 2
    assert config["flow"]["adaptation"] == "finetune_all"


def test_a_config_in_paper_mode_can_be_compared_with_flowposes_own(raw_config):
    raw_config |= {"mode": "paper", "paper": {"steps": 9}}
    rows = expand_rows(raw_config, {"own": {"mode": "default"}, "short": {"paper": {"steps": 3}}})
    assert "paper" not in rows["own"][1] and rows["own"][0].cycle == 1
    assert [rows[name][1]["paper"]["steps"] for name in (CONFIGURED, "short")] == [9, 3]


def test_the_rows_that_come_with_the_workflow_are_valid_and_differ(raw_config):
    """config/ablation.yaml, which is added to any config."""
    path = Path(__file__).parents[3] / "config" / "ablation.yaml"
    rows = expand_rows(raw_config, yaml.safe_load(path.read_text())["ablation"])
    assert len(rows) == 11
    configs = [str({**config, "ablation": {}}) for name, (_, config) in rows.items()]
    # The config itself is two rows.
    assert len(set(configs)) == 10


@pytest.mark.parametrize(
    ("ablation", "line"),
    [
        (
            {"a": {"pose": {"repiar": 1}}},
            "ablation.a.pose.repiar: unknown key; allowed: network, repair",
        ),
        (
            {"a": {"mode": "paper", "pose": {"repair": False}}},
            "ablation.a.pose: no effect in mode: paper",
        ),
        (
            {"a": {"mode": "paper", "flow": {"adaptation": "fuse"}}},
            "ablation.a.flow.adaptation: no effect in mode: paper",
        ),
        (
            {"a": {"paper": {"steps": 9}}},
            "ablation.a.paper: has no effect without mode: paper",
        ),
        ({"a": {"frames": {"step": 2}}}, "ablation.a.frames: unknown key; allowed: compared_with"),
        ({"a": {"cycles": 2, "compared_with": "b"}}, "ablation.a.compared_with: no row above has"),
        ({CONFIGURED: {"cycles": 2}}, "ablation.as configured: another row has this name"),
        ({"a b": {"cycles": 2}, "a-b": {"cycles": 3}}, "ablation.a-b: another row has this name"),
        ({"a": {}}, "ablation.a: {} should be non-empty"),
    ],
)
def test_refused(raw_config, ablation, line):
    with pytest.raises(InputError) as error:
        expand_rows(raw_config, ablation)
    assert str(error.value).startswith(line)


def test_reference_is_the_former_name_of_the_mode_paper(raw_config):
    def named(name):
        variant = {"short": {"mode": name, name: {"steps": 3}}}
        return expand_variants(raw_config | {"mode": name, name: {"steps": 9}, "ablation": variant})

    assert named("reference") == named("paper")
