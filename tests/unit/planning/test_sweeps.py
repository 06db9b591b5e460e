"""A list in a preset gives rows, and a list of seeds gives runs of one row."""

import pytest
from plans import make_settings, plan, read_dataset, touch

from flowpose.errors import InputError
from planning.rows import choose_examples, choose_trained, describe_cycles, list_targets
from running.start_of_run import list_warnings

PAPER = {"algorithm": "paper"}
CONTROL = PAPER | {"name": "control", "finetuning": "no-steps", "compared_with": "paper"}
RATES = [5e-5, 2.5e-4, 1e-3]
STUDY = {"dataset": "mine", "videos": "a.mp4", "exports": ["table.csv"]}


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("a.mp4", "my.py")


def make_config(*methods, fast=None, **sections):
    return STUDY | {"methods": list(methods), "finetunings": {"fast": fast or {}}} | sections


def read(*methods, **keys):
    return read_dataset(make_config(*methods, **keys))


def describe(*methods, **keys):
    return {row["name"]: row for row in read(*methods, **keys).describe_tables()["methods"]}


def list_baselines(*methods, **keys):
    return {name: row["compared_with"] for name, row in describe(*methods, **keys).items()}


def test_rates_are_rows_and_seeds_are_runs_with_their_own_settings():
    dataset = read(PAPER, CONTROL, fast={"learning_rate": RATES, "seed": [0, 7], "epochs": 2})
    _, *swept, control = dataset.comparison.methods
    assert [row.name for row in swept] == [f"paper, learning_rate {rate}" for rate in RATES]
    names = [run.parts["finetuning"] for row in swept for run in row.runs]
    values = [make_settings(dataset, f"finetunings/{name}")["values"] for name in names]
    found = [(item["learning_rate"], item.get("seed"), item["epochs"]) for item in values]
    assert found == [(rate, seed, 2) for rate in (5e-5, None, 1e-3) for seed in (None, 7)]
    assert control.runs == [control]
    assert not list_warnings(dataset, {"finetunings": {"fast": {}}})


@pytest.mark.slow
def test_a_new_value_or_list_adds_only_its_own_jobs():
    def list_results(**fast):
        jobs = plan(make_config(PAPER, CONTROL, fast=fast), ["results/table.csv"])
        return {path for path in jobs if path.startswith("results/mine/a/")}

    plain, two = list_results(), list_results(learning_rate=[1e-3, 2.5e-4])
    more = list_results(seed=[0, 1], learning_rate=[2.5e-4, 1e-3])
    assert plain < two < more
    assert all("0p001" in path for path in two - plain)
    assert all("seed-1" in path for path in more - two)
    assert sum(path.endswith(".pt") for path in more) == 2 * 2 * 2


def test_the_default_rate_is_that_of_the_network():
    rows = describe(
        PAPER | {"flow": ["raft", "mine"]},
        flows={"mine": {"model": "my.py:build"}},
        fast={"learning_rate": [6e-5, None, 2.5e-4]},
    )
    found = {
        (row["parts"]["flow"], row["settings"]["finetuning.learning_rate"]): ".fast." in row["id"]
        for row in rows.values()
        if row["algorithm"] == "paper"
    }
    assert len(rows) == 2 + 4
    assert {key for key, is_default in found.items() if is_default} == {
        ("raft", 2.5e-4),
        ("mine", 6e-5),
    }


def test_a_built_in_value_is_the_default_and_equal_values_count_once():
    comparison = read(
        PAPER | {"flow": "raft-int8"},
        flows={"raft-int8": {"iterations": ["6", 20, 6]}},
        fast={"limb_width": ["3%", "3.0 %"]},
    ).comparison
    assert comparison.list_names("flow", "finetuning") == [
        "raft-int8",
        "raft-int8--iterations-20",
        "fast",
    ]


def test_a_control_is_multiplied_only_by_what_affects_it_and_meets_the_same_values():
    baselines = list_baselines(
        {"algorithm": "filter"},
        PAPER | {"cycles": [1, 2]},
        CONTROL | {"compared_with": "paper, 2 cycles"},
        flows={"raft": {"iterations": [4, 8]}},
        fast={"learning_rate": RATES, "seed": [0, 1]},
    )
    assert len(baselines) == 2 + 1 + 2 * 2 * 3 + 2
    for count in "iterations 4", "iterations 8":
        assert baselines[f"control, {count}"] == f"paper, 2 cycles, {count}, learning_rate 0.00025"
        initial = baselines[f"paper, 1 cycle, {count}, learning_rate 0.001"]
        assert initial == f"initial estimate, {count}"


def test_a_sweep_can_be_compared_with_one_of_its_values():
    first, second = "paper, epochs 1", "paper, epochs 2"
    baselines = list_baselines(PAPER | {"compared_with": second}, fast={"epochs": [1, 2]})
    assert baselines == {"initial estimate": None, first: second, second: "initial estimate"}


def test_a_value_without_steps_has_neither_rates_nor_seeds():
    rows = describe(PAPER, fast={"max_steps": [0, None], "epochs": [1, 2], "seed": [0, 1]})
    assert {name: len(row.get("seeds", ())) for name, row in rows.items()} == {
        "initial estimate": 0,
        "paper, max_steps 0": 0,
        "paper, max_steps null, epochs 1": 2,
        "paper, max_steps null, epochs 2": 2,
    }


def test_the_area_of_the_crops_multiplies_no_initial_flow():
    flows = {"raft-int8": {"iterations": [4, 8], "crop_area_px": [10_000, 20_000]}}
    dataset = read({"algorithm": ["guided", "drawn"]}, flows=flows)
    rows = dataset.describe_tables()["methods"]
    assert [row["algorithm"] for row in rows] == ["initial"] * 2 + ["guided"] * 4 + ["drawn"] * 2
    assert len(dataset.comparison.list_names("flow")) == 2
    keys = "flow.iterations", "crop_flow.iterations", "crop_flow.crop_area_px"
    assert [rows[5]["settings"][key] for key in keys] == [8, 8, 20_000]


def test_a_refinement_takes_nested_lists_and_keeps_those_that_are_lists_anyway():
    term = {"function": "my.py:term", "weight": [0, 0.5], "files": ["my.py", "a.mp4"]}
    paper = {"weights": {"flow": [0.01, 1], "prior": 7}, "terms": {"mine": term}}
    comparison = read(PAPER, refinements={"paper": paper}).comparison
    presets = [
        comparison.presets.refinements[row.parts["refinement"]] for row in comparison.methods[1:]
    ]
    found = [(item.weights.flow, item.terms["mine"].weight) for item in presets]
    assert found == [(0.01, 0), (0.01, 0.5), (1, 0), (1, 0.5)]
    assert all(item.weights.prior == 7 and item.terms["mine"].files[1] for item in presets)
    # The first finetuning precedes the refinement.
    assert len({comparison.locate(row, "losses", "a")[0] for row in comparison.methods[1:]}) == 1


def test_many_lists_give_short_and_distinct_names():
    keys = [f"sigma_{name}_m" for name in ("prior", "keypoint", "flow", "bone", "trunk")]
    refinements = {"guided": {key: [0.123, 0.456] for key in keys}}
    names = read({"algorithm": "guided"}, refinements=refinements).comparison.list_names(
        "refinement"
    )
    assert len(names) == 32 and max(map(len, names)) < 60


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"fast": {"epochs": []}}, r"finetunings.fast.epochs: .*empty"),
        ({"fast": {"epochs": [1, 0]}}, r"finetunings.fast.epochs: .*found 0"),
        ({"fast": {"seed": [[0, 1]]}}, r"finetunings.fast.seed: .*found \[0, 1\]"),
        ({"fast": {"seeds": [0, 1]}}, r"finetunings.fast.seeds: .*seed\?"),
        ({"fast": {"loss": ["l1", "l2"]}}, r"finetunings.fast.loss: .*numbers.*preset"),
        ({"fast": {"seed": list(range(201))}}, r"finetunings.fast: .*201.*200"),
        (
            {"fast": {"seed": list(range(101))}, "flows": {"raft": {"iterations": [1, 2]}}},
            r"methods.0: .*202.*200",
        ),
        ({"flows": {"dis": {"iterations": [1, 2]}}}, r"flows.dis.iterations: no effect"),
        ({"flows": {"raft": {"files": [1.5, 2]}}}, r"flows.raft.files.0: "),
        (
            {"finetunings": {"fast": {"seed": [0, 1]}, "fast--seed-1": {}}},
            r"finetunings.fast--seed-1: .*rename",
        ),
    ],
)
def test_a_wrong_list_is_refused_with_its_key(keys, message):
    with pytest.raises(InputError, match=f"^{message}"):
        read(PAPER, **keys)


def test_only_several_values_get_a_plot_and_a_curve_has_all_seeds():
    figure = "results/mine/sweep.png"
    assert figure not in list_targets(read(PAPER, fast={"seed": [0, 1], "epochs": [2]}))
    dataset = read(PAPER, fast={"seed": [0, 1], "epochs": [1, 3]})
    assert figure in list_targets(dataset)
    (curve,) = describe_cycles(dataset.comparison)["curves"]
    assert [curve["ids"][-1], *(ids[-1] for ids in curve["repeats"])] == [
        f"paper.mediapipe.raft.{name}.paper.2" for name in ("fast", "fast--seed-1")
    ]


def test_the_figure_prefers_a_method_to_a_control_that_names_no_baseline():
    control = CONTROL | {"compared_with": None}
    comparison = read(PAPER, control).comparison
    assert [row.name for row in choose_examples(comparison)] == ["initial estimate", "paper"]
    assert choose_trained(comparison).name == "paper"
    comparison = read(control).comparison
    assert choose_examples(comparison)[-1].name == "control" and choose_trained(comparison) is None


def test_show_needs_a_value_only_if_the_list_has_several():
    shown = read(PAPER, CONTROL, fast={"learning_rate": [1e-3]}, show="paper").comparison.shown
    assert shown.name == "paper, learning_rate 0.001"
    with pytest.raises(InputError, match="several rows"):
        read(PAPER, fast={"learning_rate": RATES}, show="paper")


@pytest.mark.parametrize(("flow", "n_runs"), [("raft", 1), ("mine", 2)])
def test_a_control_keeps_its_seeds_if_the_seed_builds_the_network(flow, n_runs):
    keys = {
        "flows": {"mine": {"model": "my.py:build"}},
        "finetunings": {"no-steps": {"seed": [1, 2]}},
    }
    control = read(PAPER | {"flow": flow, "finetuning": "no-steps"}, **keys).comparison.methods[-1]
    assert len(control.runs) == n_runs


def test_a_baseline_is_found_by_the_parsed_value_and_in_the_other_flow():
    baselines = list_baselines(
        PAPER | {"flow": "raft-int8"},
        PAPER
        | {"name": "tight", "flow": "raft-int8", "finetuning": "own", "compared_with": "paper"},
        {"algorithm": "guided", "flow": "dis", "crop_flow": "raft"},
        CONTROL | {"compared_with": "guided"},
        flows={"raft": {"iterations": [3, 6]}},
        finetunings={"fast": {"limb_width": ["1 %", "5 %"]}, "own": {"limb_width": ["5.0%"]}},
    )
    assert baselines["tight, limb_width 5.0%"] == "paper, limb_width 5 %"
    assert baselines["control, iterations 6"] == "guided, iterations 6"


def test_sweeps_without_a_common_value_are_not_compared():
    own = PAPER | {"name": "mine", "finetuning": "own", "compared_with": "paper"}
    finetunings = {"fast": {"epochs": [1, 2]}, "own": {"epochs": [2, 3]}}
    with pytest.raises(InputError, match=r'mine, epochs 3.*"paper, epochs 1", "paper, epochs 2"'):
        read(PAPER, own, finetunings=finetunings)


@pytest.mark.slow
@pytest.mark.parametrize(("n_cycles", "n_seeds"), [(100, 1), (50, 3), (3, 50)])
def test_the_limit_covers_the_lists_of_a_method_and_of_its_presets_together(n_cycles, n_seeds):
    entry = PAPER | {"cycles": list(range(1, n_cycles + 1))}
    fast = {"seed": list(range(n_seeds))}
    assert len(read(entry, fast=fast).comparison.runs) == n_cycles * n_seeds + 1
    with pytest.raises(InputError, match=rf"methods.0: .* {3 * n_cycles * n_seeds} .*200"):
        read(entry | {"flow": ["raft", "raft-int8", "raft-exact"]}, fast=fast)
