"""The rows that the entries of `methods` become, and the results that they share."""

from collections import Counter
from dataclasses import replace

import pytest
import yaml
from plans import make_settings, plan, read_dataset, touch

from flowpose.errors import InputError
from planning import networks
from planning.comparison import Comparison
from planning.configuration import Config
from running.start_of_run import list_warnings
from tools.generate import load_algorithms

EXAMPLE = yaml.safe_load("""
dataset: d
sequences: {a: {video: a.mp4}}
estimators: {mine: {pose: {format: npz, file: "poses/{sequence}.npz"}}}
flows: {gma: {model: "ptlflow:gma", weights: things}}
finetunings: {short: {epochs: 1}}
refinements: {close: {sigma_flow_m: 0.01}}
methods:
  - {algorithm: filter, estimator: mine}
  - {algorithm: paper, estimator: mine, flow: gma, finetuning: short, cycles: 2}
  - {algorithm: guided, estimator: [mine, mediapipe], flow: dis, refinement: [guided, close]}
""")
GUIDED, PAPER, FILTER = ({"algorithm": name} for name in ("guided", "paper", "filter"))


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("a.mp4", "poses/a.npz")
    # ptlflow need not be installed.
    monkeypatch.setattr(networks, "check_networks", lambda *_: None)


def read(*methods, **keys):
    return read_dataset(EXAMPLE | {"methods": list(methods)} | keys)


def list_baselines(*methods):
    comparison = read(*methods).comparison
    return {row.name: comparison.describe(row)["compared_with"] for row in comparison.methods}


def test_each_row_is_compared_with_its_initial_estimate():
    assert list(list_baselines(*EXAMPLE["methods"]).items()) == [
        ("initial estimate, mine, gma", None),
        ("initial estimate, mine, dis", None),
        ("initial estimate, mediapipe, dis", None),
        ("filter", "initial estimate, mine, gma"),
        ("paper", "initial estimate, mine, gma"),
        ("guided, mine, guided", "initial estimate, mine, dis"),
        ("guided, mine, close", "initial estimate, mine, dis"),
        ("guided, mediapipe, guided", "initial estimate, mediapipe, dis"),
        ("guided, mediapipe, close", "initial estimate, mediapipe, dis"),
    ]


@pytest.mark.slow
def test_methods_share_their_common_results():
    methods = [*EXAMPLE["methods"], EXAMPLE["methods"][1] | {"refinement": "paper-without-flow"}]
    jobs = plan(EXAMPLE | {"methods": methods}, ["results/table.csv"])
    counts = Counter(job.rule for path, job in jobs.items() if path.startswith("results/d/a/"))
    assert counts == {
        "find_people": 1,
        "extract_frames": 1,
        "assemble_truth": 1,
        "assemble_estimates": 2,
        "estimate_flow": 2,
        "filter_pose": 1,
        "finetune": 1,
        "estimate_finetuned_flow": 1,
        "refine_pose_paper": 2,
        "finetune_again": 2,
        "estimate_finetuned_flow_again": 2,
        "refine_pose": 4,
        "adapt_flow": 4,
        "score": 10,
    }


@pytest.mark.parametrize(
    ("methods", "initial"),
    [
        ([FILTER], ["none"]),
        ([FILTER, PAPER | {"cycles": [1, 2]}, GUIDED | {"flow": "raft"}], ["raft"]),
        ([PAPER, GUIDED], ["raft", "raft-int8"]),
        ([{"algorithm": "initial", "flow": "raft", "name": "RAFT"}, PAPER], ["raft"]),
    ],
)
def test_each_initial_estimate_has_one_row(methods, initial):
    rows = read(*methods).comparison.methods
    assert [row.parts["flow"] for row in rows if row.algorithm == "initial"] == initial


@pytest.mark.parametrize(
    ("entry", "names"),
    [
        (PAPER | {"cycles": [1, 2]}, ["paper, 1 cycle", "paper, 2 cycles"]),
        (PAPER | {"cycles": [1, 2], "finetuning": "none"}, ["paper"]),
        (GUIDED | {"flow": ["raft", "dis"], "name": "new"}, ["new, raft", "new, dis"]),
        (
            GUIDED | {"crop_flow": ["raft-int8", "dis", "none"]},
            ["guided", "guided, dis on crops", "guided, no crop flow"],
        ),
        ({"algorithm": ["paper", "guided"]}, ["paper", "guided"]),
    ],
)
def test_a_name_has_only_the_parts_that_differ(entry, names):
    assert [
        row.name for row in read(entry).comparison.methods if row.algorithm != "initial"
    ] == names


@pytest.mark.parametrize(
    ("entry", "pose", "flow"),
    [
        (PAPER | {"cycles": 1}, "fast/paper/pose_1.h5", "mediapipe.raft.fast/flow_1.h5"),
        (PAPER, "fast/paper/pose_1.h5", "fast/paper/flow_2.h5"),
        (PAPER | {"cycles": 3}, "fast/paper/pose_2.h5", "fast/paper/flow_3.h5"),
        (PAPER | {"finetuning": "none"}, "none/paper/pose_1.h5", "flows/raft/flow_0.h5"),
        (GUIDED, "mediapipe.raft-int8.guided/pose_1.h5", ".guided/raft-int8/flow_1.h5"),
        (GUIDED | {"crop_flow": "dis"}, ".guided/pose_1.h5", ".guided/dis/flow_1.h5"),
        (GUIDED | {"crop_flow": "none"}, ".guided/pose_1.h5", "flows/raft-int8/flow_0.h5"),
    ],
)
def test_the_final_results_of_a_method(entry, pose, flow):
    comparison = read(entry).comparison
    assert comparison.locate(comparison.shown, "pose", "a").endswith(pose)
    assert comparison.locate(comparison.shown, "flow", "a").endswith(flow)


def test_a_new_name_or_order_changes_no_path():
    renamed = [entry | {"name": f"row {n}"} for n, entry in enumerate(EXAMPLE["methods"])]
    one, other = read(*EXAMPLE["methods"]).comparison, read(*renamed[::-1]).comparison
    assert {row.id for row in one.methods} == {row.id for row in other.methods}


def test_a_control_is_compared_with_the_row_of_a_grid_that_has_its_estimator():
    grid = GUIDED | {"estimator": ["mine", "mediapipe"]}
    control = grid | {"name": "control", "refinement": "close", "compared_with": "guided"}
    baselines = list_baselines(grid, control, FILTER | {"compared_with": "guided, mine"})
    assert baselines["control, mine"] == baselines["filter"] == "guided, mine"
    assert baselines["control, mediapipe"] == "guided, mediapipe"


def test_the_rows_of_a_grid_are_not_compared_with_each_other():
    grid = GUIDED | {"flow": "dis", "refinement": ["guided", "close"], "compared_with": "guided"}
    baselines = list_baselines(GUIDED, grid)
    assert (
        baselines["guided, dis, guided"]
        == baselines["guided, dis, close"]
        == "guided, raft-int8, guided"
    )


def test_a_grid_can_be_compared_with_one_of_its_rows():
    baselines = list_baselines(PAPER | {"cycles": [1, 2], "compared_with": "paper, 1 cycle"})
    assert list(baselines.values()) == [None, "initial estimate", "paper, 1 cycle"]


def test_the_baseline_of_a_grid_is_no_control():
    grid = PAPER | {"cycles": [1, 2], "compared_with": "paper, 1 cycle"}
    assert read(FILTER, grid).comparison.shown.name == "paper, 1 cycle"


def test_the_estimator_decides_however_many_other_parts_are_equal():
    rows = GUIDED | {"estimator": "mine", "flow": "raft"}, GUIDED | {"flow": "dis"}
    control = GUIDED | {"name": "control", "estimator": "mine", "flow": "dis"}
    baselines = list_baselines(*rows, control | {"compared_with": "guided"})
    assert baselines["control"] == "guided, mine, raft"


def test_the_name_of_a_row_wins_over_the_same_label_of_its_grid():
    grid = GUIDED | {"crop_flow": ["raft-int8", "dis"]}
    control = GUIDED | {"name": "control", "crop_flow": "dis", "compared_with": "guided"}
    assert list_baselines(grid, control)["control"] == "guided"
    assert read(grid, show="guided").comparison.shown.name == "guided"


CYCLES = PAPER | {"cycles": [1, 2]}
# A message offers these rows, and no others.
BOTH_CYCLES = '[^"]*"paper, 1 cycle", "paper, 2 cycles"[^"]*$'


@pytest.mark.parametrize(
    ("methods", "message"),
    [
        ([CYCLES, GUIDED | {"compared_with": "paper"}], f"compared_with: .*'paper'{BOTH_CYCLES}"),
        (
            [CYCLES, GUIDED | {"estimator": "mine", "compared_with": "paper"}],
            f"compared_with: .*'paper'.*mine{BOTH_CYCLES}",
        ),
        (
            [PAPER, GUIDED | {"compared_with": "initial estimate"}],
            'compared_with: [^"]*"initial estimate, raft", "initial estimate, raft-int8"[^"]*$',
        ),
        (
            [PAPER | {"cycles": 1}, PAPER | {"compared_with": "paper, 2 cycles"}],
            "compared_with: .*'paper, 2 cycles'.*paper, 1 cycle",
        ),
        (
            [
                PAPER | {"cycles": 1},
                PAPER | {"compared_with": "paper"},
                GUIDED | {"compared_with": "paper"},
            ],
            f"guided: compared_with: .*'paper'{BOTH_CYCLES}",
        ),
        ([FILTER, GUIDED, GUIDED | {"compared_with": "filter"}], "methods: .*'guided'.*baselines"),
        ([FILTER, GUIDED | {"compared_with": "filter"}, GUIDED], "methods: .*'guided'.*baselines"),
        ([FILTER | {"name": "true flow"}], "methods: .*'true flow'"),
    ],
)
def test_no_comparison_is_guessed_or_dropped(methods, message):
    with pytest.raises(InputError, match=message):
        read(*methods)


def test_the_last_method_that_is_no_control_is_shown():
    methods = PAPER | {"cycles": [1, 2]}, GUIDED, FILTER | {"compared_with": "guided"}
    assert read(*methods).comparison.shown.name == "guided"
    comparison = read(*methods, show="paper, 1 cycle").comparison
    assert (
        comparison.shown
        is comparison.by_folder[""]
        is comparison.by_folder["methods/paper-1-cycle/"]
    )


def test_the_settings_of_a_part_never_depend_on_the_method():
    keys = ["flows/raft", "flows/raft-int8", "finetunings/fast", "refinements/close"]
    keys += ["sequences/a/frames", "sequences/a/people", "sequences/a/estimators/mine"]
    others = [FILTER, GUIDED | {"flow": "raft"}, PAPER | {"flow": "raft-int8"}]
    others += [PAPER | {"estimator": "mine", "finetuning": "exact"}]
    datasets = [read(other, GUIDED | {"refinement": "close"}) for other in others]
    first, *rest = ([make_settings(dataset, key) for key in keys] for dataset in datasets)
    assert all(settings == first for settings in rest)
    assert [flow["values"]["iterations"] for flow in first[:2]] == [20, 6]


def test_keys_change_a_built_in_part_but_no_other_one():
    parts = {"guided-sparse": {"repair": False}, "guided": {"network": False}, "new": {}}
    comparison = read(GUIDED | {"refinement": list(parts)}, refinements=parts).comparison
    found = [
        (item.flow, item.repair, item.network) for item in comparison.presets.refinements.values()
    ]
    assert found == [("sparse", False, True), ("dense", True, False), ("dense", True, True)]


def test_a_new_algorithm_needs_no_built_in_refinement():
    parts = {"estimator": "mediapipe", "refinement": "narrow"}
    algorithms = load_algorithms() | {"median": replace(load_algorithms()["filter"], parts=parts)}
    comparison = Comparison(
        Config.read(EXAMPLE | {"methods": [{"algorithm": "median"}]}), algorithms
    )
    assert [row.id for row in comparison.methods] == [
        "initial.mediapipe.none",
        "median.mediapipe.narrow",
    ]


@pytest.mark.parametrize(
    ("methods", "keys", "message"),
    [
        ([], {}, "methods: "),
        ([{"algorithm": "both"}], {}, "methods.0.algorithm: .*initial, paper, .*'both'"),
        ([PAPER, GUIDED | {"finetuning": "fast"}], {}, "methods.1.finetuning: .*guided"),
        ([GUIDED | {"estimator": "metro"}], {}, "methods.0.estimator: .*mediapipe, mine.*'metro'"),
        ([GUIDED | {"flow": ["dis", "none"]}], {}, "methods.0.flow: .*gma.*'none'"),
        ([GUIDED | {"flow": {"model": "dis"}}], {}, "methods.0.flow: .*'model': 'dis'"),
        ([GUIDED | {"cycles": 1}], {}, "methods.0.cycles: guided .*crop_flow"),
        ([PAPER | {"cycles": 0}], {}, r"methods.0.cycles: .*\b1\b.*\b0\b"),
        ([PAPER | {"flow": "dis"}], {}, "methods.0.flow: .*dis.*finetuning: none"),
        ([PAPER | {"refinement": "guided"}], {}, "methods.0.refinement: .*paper, .*'guided'"),
        ([PAPER | {"refinement": "close"}], {}, "refinements.close.sigma_flow_m: "),
        (
            [{"algorithm": ["guided", "paper"], "refinement": "a"}],
            {"refinements": {"a": {}}},
            r"methods.0.refinement: .*algorithm.*\ba\b",
        ),
        (
            [GUIDED | {"compared_with": "guided"}],
            {},
            "guided: compared_with: .*'guided'.*initial estimate",
        ),
        ([PAPER | {"cycles": [1, 2]}], {"show": "paper"}, f"show: .*'paper'{BOTH_CYCLES}"),
        (
            [PAPER, PAPER | {"cycles": 1, "compared_with": "paper"}],
            {"show": "paper"},
            """show: .*'paper'[^"]*"paper, 2 cycles", "paper, 1 cycle"[^"]*$""",
        ),
        ([GUIDED | {"name": "a b"}, PAPER | {"name": "a, b"}], {}, "methods: .*'a, b'"),
        ([PAPER | {"finetuning": None}], {}, "methods.0.finetuning: .*none"),
        ([GUIDED], {"flows": {"a.b": {}}}, "flows.a.b: "),
        ([GUIDED], {"finetunings": {"none": {}}}, "finetunings.none: "),
    ],
)
def test_an_error_names_its_key(methods, keys, message):
    with pytest.raises(InputError, match=f"^{message}"):
        read(*methods, **keys)


def test_a_part_that_no_method_picks_is_named():
    assert list_warnings(read_dataset(EXAMPLE), EXAMPLE) == []
    (warning,) = list_warnings(read(EXAMPLE["methods"][2]), EXAMPLE)
    assert warning.startswith("finetunings.short, flows.gma: ")
