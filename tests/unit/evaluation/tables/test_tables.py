"""What table.csv, sequences.csv, table.md and table.tex say."""

import re
from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
from scipy.stats import ttest_1samp, ttest_rel
from studies import (
    INITIAL,
    SIGMAS,
    make_row,
    make_scores,
    make_sweep,
    make_two_factors,
    parse_tables,
)

from flowpose.doubts import Doubt
from flowpose.errors import InputError
from flowpose.evaluation.metrics.sequence import METRICS, WITHOUT_TRUTH, read_scores, write_scores
from flowpose.evaluation.tables.columns import format_means
from flowpose.evaluation.tables.csv_tables import (
    COUNTS,
    PARTS,
    build_sequences,
    build_summary,
    build_table,
)
from flowpose.evaluation.tables.latex import format_main_latex
from flowpose.evaluation.tables.study import read_means
from flowpose.evaluation.tables.text_tables import (
    format_all_tables,
    format_main_table,
)
from flowpose.io.storage.tables import read_csv, write_csv

ERRORS = np.array([10, 20, 90])


@pytest.fixture
def tabulate(tmp_path):
    """Write the tables of a study, and read them."""

    def run(study, files):
        (folder := tmp_path / study.dataset).mkdir(exist_ok=True)
        csv = folder / "sequences.csv"
        means = read_means(study, files)
        summary = build_summary(study, means)
        write_csv(build_sequences(study, means), csv)
        write_csv(build_table(study, summary), folder / "table.csv")
        md = format_all_tables(study, means, summary)
        return SimpleNamespace(
            csv=csv,
            means=folder / "table.csv",
            table=pd.read_csv(csv),
            summary=summary.set_index("method"),
            md=md,
            main=format_main_table(study, means, summary),
            prose=" ".join(re.sub(r"(?m)^\|.*", "", md).split()),
            tex=format_main_latex(study, means, summary),
        )

    return run


def compare(change, metrics=("mpjpe_mm", "epe_px"), errors=ERRORS):
    """An initial estimate, and a method that adds something to its errors."""
    return [
        (make_row(INITIAL), dict.fromkeys(metrics, errors)),
        (make_row("guided", cycles=2), dict.fromkeys(metrics, np.add(errors, change))),
    ]


@pytest.mark.slow
@pytest.mark.parametrize(("others", "last"), [(["filter"], "filter"), ([], "drawn")])
def test_the_main_table_has_controls_only_in_an_ablation(write_study, tabulate, others, last):
    rows = [*map(make_row, others), make_row("drawn", compared_with="guided")]
    unchanged = [(row, {"mpjpe_mm": ERRORS}) for row in rows]
    result = tabulate(*write_study([*compare(-6, ["mpjpe_mm"]), *unchanged]))
    (table,) = parse_tables(result.main)
    assert table[1:] == [[INITIAL, "40.0"], ["guided", "34.0"], [last, "40.0"]]
    in_latex = re.findall(r"(?m)^(.+) & ([\d.]+)\S* \\\\$", result.tex)
    assert list(map(list, in_latex)) == table[1:]


@pytest.mark.slow
def test_the_main_table_has_units_and_the_control_for_the_epe_at_the_joints(write_study, tabulate):
    rows = [make_row("filter"), make_row("drawn", compared_with="guided")]
    others = [(row, {"epe_px": ERRORS}) for row in rows]
    result = tabulate(*write_study([*compare(-6), *others]))
    assert parse_tables(result.main)[0][-1] == ["drawn", "", "40.000"]
    assert "|unit|(mm)|(px)|" in result.main.replace(" ", "")


@pytest.mark.slow
def test_the_main_table_has_an_own_variant_and_its_difference(write_study):
    variants = [
        (
            replace(make_row("guided", "guided"), id=name, name=name, entry=name),
            {"mpjpe_mm": ERRORS},
        )
        for name in ("controlled steps", "control: no flow")
    ]
    others = [(make_row("filter"), {"mpjpe_mm": ERRORS})]
    study, files = write_study([*compare(-6, ["mpjpe_mm"]), *others, *variants])
    means = read_means(study, files)
    errors, differences = parse_tables(format_main_table(study, means, build_summary(study, means)))
    assert [row[0] for row in errors[1:]] == [INITIAL, "guided", "filter", "controlled steps"]
    (row,) = differences[1:]
    assert row[:2] == ["controlled steps", "guided"] and row[2].startswith("+6.0")


@pytest.mark.slow
def test_table_csv_begins_with_the_names_and_the_means_that_the_terminal_prints(
    write_study, tabulate
):
    results = compare([-5, -6, -7], ["epe_px", "mpjpe_mm", "bone_sd_mm"])
    result = tabulate(*write_study(results, missing={"run": "excluded"}))
    table = pd.read_csv(result.means)
    assert list(table)[:4] == ["method", "mpjpe_mm", "epe_px", "cycles"]
    assert table.iloc[:, :3].to_numpy().tolist() == [[INITIAL, 40, 40], ["guided", 34, 34]]
    assert parse_tables(result.md)[0][2] == ["guided", "34.0", "34.000"]
    row = table.iloc[1]
    assert row[["cycles", "n_sequences", "missing"]].tolist() == [2, 3, "run"]
    interval = row.filter(like="mpjpe_mm_difference").tolist()
    assert row["compared_with"] == INITIAL and interval == pytest.approx([-6, -8.484, -3.516], 1e-3)
    assert table.filter(like="bone").empty and "bone_sd_mm" in result.table


@pytest.mark.slow
@pytest.mark.parametrize(
    ("label", "finetunings", "is_said"),
    [
        ("paper", {1: "fast", 2: "fast"}, True),
        ("paper", {1: "none", 2: "fast"}, False),
        ("paper", {2: "fast", 3: "fast"}, False),
        ("guided", {1: "fast", 2: "fast"}, False),
    ],
)
def test_a_sentence_says_why_two_cycles_have_the_same_pose(
    write_study, tabulate, label, finetunings, is_said
):
    rows = [make_row(f"{label}, {n}", cycles=n, finetuning=x) for n, x in finetunings.items()]
    rows.insert(0, make_row(INITIAL))
    result = tabulate(*write_study([(row, {"mpjpe_mm": [1]}) for row in rows]))
    assert ("second cycle" in result.prose) == is_said


@pytest.mark.slow
def test_the_order_of_the_files_does_not_matter(write_study, tabulate, rng):
    study, files = write_study(make_two_factors())
    ordered, shuffled = tabulate(study, files), tabulate(study, list(rng.permutation(files)))
    assert ordered.table["mpjpe_mm"][:9].tolist() == [60, 70, 110, 90, 100, 140, 57, 64, 101]
    assert ordered.table.equals(shuffled.table) and ordered.summary.equals(shuffled.summary)
    assert (ordered.md, ordered.tex) == (shuffled.md, shuffled.tex)


def test_a_file_is_read_once_even_if_two_rows_share_it(write_study, tabulate, monkeypatch):
    (study, files), read = write_study(compare(-6)), []
    twin = replace(study.methods["guided"], name="twin")
    monkeypatch.setattr(
        "flowpose.evaluation.tables.study.read_scores",
        lambda path: read.append(path) or read_scores(path),
    )
    result = tabulate(replace(study, methods=study.methods | {"twin": twin}), files + files[3:])
    assert sorted(read) == files and result.summary["mpjpe_mm"].tolist() == [40, 34, 34]


@pytest.mark.slow
def test_a_study_of_two_factors_has_the_right_labels(write_study, tabulate):
    result = tabulate(*write_study(make_two_factors()))
    means, differences = parse_tables(result.md)
    assert means == [
        ["method", "estimator", "refinement", "sigma_flow_m", "MPJPE"],
        [INITIAL, "mine", "", "", "80.0"],
        [INITIAL, "lifter", "", "", "110.0"],
        ["guided", "mine", "usual", "0.03", "74.0"],
        ["guided", "mine", "close", "0.01", "78.0"],
        ["guided", "mine", "loose", "0.1", "60.0"],
        ["guided", "lifter", "usual", "0.03", "98.0"],
        ["guided", "lifter", "close", "0.01", "106.0"],
        ["guided", "lifter", "loose", "0.1", "70.0"],
        ["filter", "mine", "gaussian", "", "79.0"],
    ]
    assert differences[5] == ["guided, lifter, close", "its initial estimate", "−4.0 [−9.0, +1.0]"]
    assert re.search(r"\bflow\b.{1,4}\bdis\b", result.prose)
    assert result.tex.count(f"\n{INITIAL} &") == 2
    assert r"guided & mine & loose & 0.1 & 60.0" in result.tex
    labels = ["dataset", "method", "algorithm", *PARTS, "refinement.sigma_flow_m", "sequence"]
    marks = ["partial", "missing", "doubts"]
    assert list(result.table) == [*labels, "precision", *COUNTS, "mpjpe_mm", *marks]
    assert pd.read_csv(result.means)["refinement.sigma_flow_m"][2:5].tolist() == [0.03, 0.01, 0.1]
    guided = result.table.query("algorithm == 'guided'")
    assert guided["refinement"].map(SIGMAS).equals(guided["refinement.sigma_flow_m"])


def test_only_the_parts_that_tell_rows_apart_have_columns(write_study, tabulate):
    rows = [make_row(INITIAL), make_row("control", refinement="other")]
    rows += [make_row(f"guided, {x}", flow=x, crop_flow=x, refinement="guided") for x in ("a", "b")]
    result = tabulate(*write_study([(row, {"mpjpe_mm": [1]}) for row in rows]))
    assert parse_tables(result.md)[0][0] == ["method", "flow", "MPJPE"]


@pytest.mark.parametrize(
    ("changes", "is_swept"),
    [({}, True), ({"estimator": "other"}, False), ({"compared_with": "guided, 1"}, False)],
)
def test_the_rows_of_a_sweep_differ_in_nothing_else(write_study, changes, is_swept):
    """The flow of the crops changes together with the initial flow."""
    rows = [make_row(INITIAL)]
    for n, more in ((1, {}), (2, {}), (3, changes)):
        settings = {"flow.iterations": n, "crop_flow.iterations": n}
        parts = {"flow": f"raft{n}", "crop_flow": f"raft{n}"}
        rows.append(make_row(f"guided, {n}", settings=settings, **parts, **more))
    study, _ = write_study([(row, {"epe_px": [n]}) for n, row in enumerate(rows)])
    assert study.find_sweeps() == (["flow.iterations"] if is_swept else [])


@pytest.mark.slow
def test_the_intervals_are_scipys_over_the_sequences_with_values(write_study, tabulate, rng):
    before, change = rng.normal(100, 30, 7), np.append(np.nan, rng.normal(-3, 1, 6))
    row = tabulate(*write_study(compare(change, errors=before))).summary.loc["guided"]
    after = (before + change)[1:]
    for column, mean, test in (
        ("mpjpe_mm", after.mean(), ttest_1samp(after, 0)),
        ("mpjpe_mm_difference", change[1:].mean(), ttest_rel(after, before[1:])),
    ):
        found = [row[column + end] for end in ("", "_low", "_high")]
        assert found == pytest.approx([mean, *test.confidence_interval(0.95)])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "cell"),
    [
        (0, "0"),
        ([-1, 0, 1], "+0.0 [-2.5, +2.5]"),
        ([-0.4, -0.2, -0.3], "-0.3 [-0.5, -0.1]"),
        ([0.4, 0.2, 0.3], "+0.3 [+0.1, +0.5]"),
        (-0.02, "+0.0 [+0.0, +0.0]"),
        ([-9, 0, 0], "-3.0 [-15.9, +9.9]"),
        ([-1, np.nan, -3], "-2.0"),
    ],
)
def test_a_difference_has_its_sign_and_its_interval(write_study, tabulate, change, cell):
    md = tabulate(*write_study(compare(change, ["mpjpe_mm"]))).md
    assert parse_tables(md.replace("−", "-"))[1][1] == ["guided", "its initial estimate", cell]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "cell"),
    [
        ([-5, -6, -7], r"34.0$^\downarrow$"),
        ([5, 6, 7], r"46.0$^\uparrow$"),
        # The best mean, but its interval includes zero.
        ([-9, -12, 3], "34.0"),
        ([0, 0, 0], "40.0"),
    ],
)
def test_latex_marks_only_a_difference_whose_interval_excludes_zero(
    write_study, tabulate, change, cell
):
    tex = tabulate(*write_study(compare(change, ["mpjpe_mm"]))).tex
    assert r"estimate & 40.0 \\" in tex and rf"guided & {cell} \\" in tex and "textbf" not in tex
    assert bool(re.search(r"\\caption{.*downarrow.* 95 ", tex)) == ("arrow" in cell)
    assert re.findall(r"\\label{(.*)}", tex) == ["tab:my-set-means"]


def test_latex_marks_nothing_without_an_interval(write_study, tabulate):
    tex = tabulate(*write_study(compare(-6, ["mpjpe_mm"], ERRORS[:2]))).tex
    assert "arrow" not in tex and "needs 3 sequences" in tex


@pytest.mark.slow
def test_a_control_without_flow_is_compared_with_the_row_that_it_names(write_study, tabulate):
    control = make_row("control", "guided"), {"mpjpe_mm": ERRORS - 2}
    means, differences = parse_tables(tabulate(*write_study([*compare(-6), control])).md)
    assert means[-1] == ["control", "38.0", ""]
    assert differences[-1] == ["control", "guided", "+4.0 [+4.0, +4.0]", ""]


def test_a_comparison_with_a_row_that_lacks_the_metric_is_not_dropped(write_study, tabulate):
    results = [
        (make_row(INITIAL), {"epe_px": ERRORS}),
        (make_row("filter"), {"mpjpe_mm": ERRORS}),
        (make_row("guided", "filter"), {"epe_px": ERRORS}),
    ]
    result = tabulate(*write_study(results, metrics=["epe_px"]))
    differences = parse_tables(result.md)[1][1:]
    assert differences == [["filter", "its initial estimate", ""], ["guided", "filter", "n/a"]]
    assert "n/a" in result.prose


def test_a_baseline_of_another_estimator_is_named_with_it(write_study, tabulate):
    rows = make_row(INITIAL, estimator="metro"), make_row("guided", estimator="mine")
    result = tabulate(*write_study([(row, {"mpjpe_mm": [1]}) for row in rows]))
    assert parse_tables(result.md)[1][1][:2] == ["guided", "initial estimate, metro"]


def label_three_of_five():
    """Only three sequences have an MPJPE. All have the metric that needs no labels."""
    errors = np.array([10, np.nan, 20, np.nan, 90])
    return [
        (make_row(name), {"mpjpe_mm": errors - change, "bone_sd_mm": np.full(5, 9 - change)})
        for name, change in ((INITIAL, 0), ("guided", 2))
    ]


def test_nothing_counts_the_sequences_without_labels(write_study, tabulate):
    result = tabulate(*write_study(label_three_of_five()))
    for text in (result.md, result.prose, result.tex, result.main):
        assert set(re.findall(r"\b(\d+|n) sequences", text)) == {"3"}
        assert "n =" not in text and "†" not in text
    assert " 30 frames" in result.prose and " 2 other" in result.prose
    counts = result.summary.filter(like="n_sequences").loc["guided"].to_dict()
    assert counts == {
        "mpjpe_mm_n_sequences": 3,
        "mpjpe_mm_difference_n_sequences": 3,
        "bone_sd_mm_n_sequences": 5,
        "bone_sd_mm_difference_n_sequences": 5,
    }


def test_columns_over_different_sequences_state_their_numbers(write_study, tabulate):
    result = tabulate(*write_study(label_three_of_five(), metrics=["mpjpe_mm", "bone_sd_mm"]))
    assert len(re.findall(r"n = 3 \| +n = 5 \|", result.md)) == 2
    assert result.tex.count("n = 3 & n = 5") == 1 and result.prose.count(" n sequences") == 2
    assert re.search(r"guided & 38.0\S* & 7.0", result.tex)
    assert pd.read_csv(result.means)["n_sequences"].tolist() == [3, 3]


@pytest.mark.slow
def test_a_row_that_lacks_the_hard_sequence_does_not_win(write_study, tabulate):
    metrics = ["mpjpe_mm", "epe_px", "epe_reference"]
    results = compare([1, 1, np.nan], [*metrics, "mpjpe_reference"])
    result = tabulate(*write_study(results, metrics=metrics))
    means, pooled, differences = parse_tables(result.md)[:3]
    main, _ = parse_tables(result.main)
    assert means[-1][:2] == main[-1][:2] == ["guided", "16.0† (n = 2)"]
    assert pooled[-1][1] == "16.00† (n = 2)" and differences[-1][2] == "+1.0"
    assert (
        "arrow$ " not in result.tex.partition("toprule")[2]
        and r"16.0$^\dagger$ (n = 2)" in result.tex
    )
    assert " 2 sequences" in result.prose and result.prose.count("95 %") == 1


@pytest.mark.slow
def test_as_many_but_other_sequences_are_not_comparable(write_study, tabulate):
    results = [
        (make_row(INITIAL), {"mpjpe_mm": [np.nan, 20, 90]}),
        (make_row("guided"), {"mpjpe_mm": [10, 21, np.nan]}),
    ]
    result = tabulate(*write_study(results))
    assert parse_tables(result.md)[0][1:] == [[INITIAL, "55.0†"], ["guided", "15.5†"]]
    assert "arrow$ " not in result.tex.partition("toprule")[2] and re.search(
        r"\b1 sequence\b", result.prose
    )


@pytest.mark.slow
@pytest.mark.parametrize("hard", [np.s_[:, -1], np.s_[:5]], ids=["head", "frames"])
def test_a_row_gains_nothing_by_lacking_joints_or_frames(write_study, tabulate, hard):
    before = np.full((10, 14), 10.0)
    before[hard] = 150
    after = np.where(before > 10, np.nan, 9.0)
    results = [
        (make_row(INITIAL), {"mpjpe_mm": [before] * 3, "epe_px": ERRORS}),
        (make_row("guided"), {"mpjpe_mm": [after] * 3, "epe_px": ERRORS - 1}),
    ]
    result = tabulate(*write_study(results))
    means, differences = parse_tables(result.md)
    assert means[-1] == parse_tables(result.main)[0][-1]
    assert means[-1] == ["guided", "9.0†", "39.000"]
    assert differences[-1][2] == "−1.0† [−1.0, −1.0]"
    assert r"9.0$^\dagger$$^\downarrow$ & 39.000$^\downarrow$" in result.tex
    assert result.prose.count("†") == 2
    assert result.table["partial"].fillna("").tolist() == [""] * 3 + ["mpjpe_mm"] * 3
    partial = pd.read_csv(result.means)["partial"].fillna("")
    assert partial.tolist() == ["", "mpjpe_mm mpjpe_mm_difference"]


def test_scores_of_other_frames_are_refused(write_study, provenance):
    study, files = write_study(compare(-6))
    names = {"method": "id of guided", "sequence": "a"}
    write_scores(files[3], make_scores({"mpjpe_mm": 1}, 7, **names), provenance)
    with pytest.raises(InputError, match=r"^a: .*frames"):
        read_means(study, files)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("asked", "ran", "column", "terms"),
    [
        ("int8", ["int8"] * 4, None, ["int8"]),
        ("auto", ["float32"] * 4, None, ["float32"]),
        ("int8", ["float32"] * 4, None, ["float32", "float32", "int8"]),
        ("int8", ["int8"] * 2 + ["tf32"] * 2, ["int8", "tf32"], ["partly", "tf32", "int8"]),
        ("auto", ["tf32"] * 3 + ["int8"], ["tf32", "int8 and tf32"], ["precisions"]),
        ("float32", [""] * 4, None, []),
    ],
)
def test_the_tables_say_which_precision_ran(
    write_study, tabulate, provenance, asked, ran, column, terms
):
    """The final flow of the guided method is that of its crops."""
    settings = {"flow.precision": "bfloat16", "crop_flow.precision": asked}
    rows = [
        make_row(INITIAL, settings={"flow.precision": asked}, flow="quick"),
        make_row("guided", settings=settings, flow="quick", crop_flow="quick"),
    ]
    study, files = write_study([(row, {"mpjpe_mm": [1, 2]}) for row in rows])
    for file, precision in zip(files, ran, strict=True):
        write_scores(file, replace(read_scores(file), precision=precision), provenance)
    result = tabulate(study, files)
    assert read_csv(result.csv, ["precision"])["precision"].tolist() == ran
    heading, *cells = parse_tables(result.md)[0]
    assert ([row[1] for row in cells] if "precision" in heading else None) == column
    assert re.findall(r"int8|tf32|b?float\d+|partly|precisions", result.prose) == terms
    assert all(term in result.tex for term in terms)
    # An empty name would leave a space before a full stop.
    assert " ." not in result.prose


@pytest.mark.slow
@pytest.mark.parametrize(
    ("crop_flow", "expected"),
    [
        ({"iterations": 6, "inference": "fast"}, "int8 and up to 6 iterations."),
        ({"iterations": None}, "int8 and up to 6 iterations."),
        ({"iterations": 20}, "int8, up to 6 iterations (quick) and 20 iterations (other)."),
    ],
)
def test_the_caption_names_the_iterations(write_study, tabulate, provenance, crop_flow, expected):
    settings = {"flow.iterations": 6, "flow.inference": "fast", "flow.model": "raft_large"}
    own = {
        f"crop_flow.{key}": value for key, value in (crop_flow | {"model": "raft_large"}).items()
    }
    rows = [
        make_row(INITIAL, settings=settings, flow="quick"),
        make_row("guided", settings=settings | own, flow="quick", crop_flow="other"),
    ]
    study, files = write_study([(row, {"epe_px": [1, 2]}) for row in rows])
    for file in files:
        write_scores(file, replace(read_scores(file), precision="int8"), provenance)
    result = tabulate(study, files)
    assert expected in result.prose and expected in " ".join(result.main.split())


@pytest.mark.slow
def test_the_authors_means_are_over_all_frames(write_study, tabulate):
    metrics = ["mpjpe_mm", "epe_px", "epe_reference"]
    results = compare(-3, metrics)
    for _, errors in results:
        errors["mpjpe_reference"] = errors["mpjpe_mm"] + 10
    result = tabulate(*write_study(results, n_frames=ERRORS, metrics=metrics))
    means, authors, *_ = parse_tables(result.md)
    assert means[2] == ["guided", "37.0", "37.000", "37.000"]
    assert authors[2] == ["guided", "78.67", "68.667", "68.667"]
    assert result.summary["mpjpe_mm_pooled"][INITIAL] == pytest.approx(
        (10**2 + 20**2 + 90**2) / 120
    )
    assert " 120 frames" in result.prose and " 14 joints" in result.prose


@pytest.mark.slow
@pytest.mark.parametrize(("rate_hz", "text"), [(12.5, "12.5"), (29.97, "30"), (0.4, "0.4")])
def test_the_caption_states_the_frame_rate(write_study, tabulate, rate_hz, text):
    result = tabulate(*write_study(compare(-3, ["mpjpe_mm"]), fields={"rate_hz": rate_hz}))
    assert f" {text} Hz" in result.prose


@pytest.mark.slow
def test_the_csv_has_all_metrics_with_values_and_markdown_fits_a_terminal(write_study, tabulate):
    names = [metric.name for metric in METRICS]
    results = compare([-1, -2, -4], names)
    for _, values in results:
        values[names[0]] = np.nan * ERRORS
    result = tabulate(*write_study(results, metrics=names))
    assert list(result.table.loc[:, "n_masked":])[1:-3] == names[1:]
    assert max(map(len, result.md.splitlines())) <= 120
    assert result.md.count("]") == len(names) - 1


def test_the_true_flow_is_a_row_that_does_not_compete(write_study, tabulate):
    true = make_row("true flow"), {"epe_px": [0.5, 0.5], "epe_person_px": [0, 0]}
    results = [*compare(-6, ["mpjpe_mm", "epe_px", "epe_person_px"]), true]
    result = tabulate(*write_study(results))
    assert parse_tables(result.md)[0][-1] == ["true flow", "0.000† (n = 2)", "", "0.500† (n = 2)"]
    assert r"34.000$^\downarrow$" in result.tex and r"0.500$^\dagger$ (" in result.tex


def test_one_sequence_without_ground_truth(write_study, tabulate):
    result = tabulate(*write_study(compare(-2, WITHOUT_TRUTH, [5])))
    assert parse_tables(result.md)[0][2] == ["guided", "3.00", "3.0", "3.00", "3.000", "3.00"]
    assert "plausible" in result.prose and "−2.000" in result.md
    assert "nan" not in result.md + result.tex and "[" not in result.md


def test_a_initial_estimate_alone_with_labels_in_2d(write_study, tabulate):
    result = tabulate(*write_study(compare(0, ["error_2d_px", "pose_flow_px"])[:1]))
    assert parse_tables(result.md) == [[["method", "2D error"], [INITIAL, "40.00"]]]


def test_sequences_without_scores_are_rows_with_their_reason(write_study, tabulate):
    absent = {"missing": {"run": 'is "bad", very'}, "left_out": {"sit": "no labels"}}
    result = tabulate(*write_study(compare(-6), **absent, recordings={"run": ["S9", "Run"]}))
    assert (
        result.table["missing"].fillna("").tolist()
        == [*[""] * 3, "no labels", 'is "bad", very'] * 2
    )
    assert result.table.groupby("method", sort=False)["mpjpe_mm"].mean().tolist() == [40, 34]
    assert list(result.table)[-2] == "missing" and ",2,run,S9,Run," in result.csv.read_text()
    assert re.match(r"\*\*INCOMPLETE.* run\*\*\n", result.md)
    assert re.search(r"\bsit\b", result.prose)
    assert re.match(r"(?s)% INCOMPLETE[^.]* run\b.*\\caption{INCOMPLETE", result.tex)


def test_an_excluded_sequence_is_named_but_makes_no_table_incomplete(write_study, tabulate):
    result = tabulate(*write_study(compare(-6), missing={"run": "excluded"}, excluded=["run"]))
    assert result.md.startswith("**The config excludes run**")
    assert re.match(r"(?s)% The config excludes run\..*caption{[^}]* excluded", result.tex)
    assert "INCOMPLETE" not in result.md + result.tex


def test_frames_are_counted_and_a_sequence_without_a_person_is_named(write_study, tabulate):
    counts = {"scored": 8, "interpolated": 1, "repaired": 3}
    fields = {"flags": {flag: np.arange(10) < n for flag, n in counts.items()}, "has_person": False}
    result = tabulate(*write_study(compare(0, errors=[4.1234567]), fields=fields))
    assert ",a,,10,8,1,3,0,4.12346,4.12346,," in result.csv.read_text()
    assert result.table["missing"].notna().all()
    assert re.search(r"\b8\D+1\D+\ba\.", result.prose)


def test_scores_that_are_missing_are_an_error(write_study, tmp_path):
    study, files = write_study(compare(np.nan, errors=[np.nan]))
    for arguments, message in (
        ((study, files), "my set: .*metric"),
        ((study, files[:1]), "^a: .*id of guided"),
        ((study, [tmp_path / "none.h5"]), "none.h5: "),
        ((replace(study, sequences=[]), []), "my set: .*sequences"),
    ):
        with pytest.raises(InputError, match=message):
            read_means(*arguments)


def test_every_table_names_the_changed_presets(write_study, tabulate):
    change = "refinement paper (weights.flow: 0.1)"
    first, (row, errors) = compare(-1, ("mpjpe_mm", "epe_reference"))
    results = [first, (replace(row, changes=[change]), errors)]
    tables = tabulate(*write_study(results, metrics=["mpjpe_mm", "epe_reference"]))
    assert tables.prose.count(change) == tables.md.count("# ") == 3
    assert " ".join(tables.main.split()).count(change) == tables.tex.count(change) == 2
    assert pd.read_csv(tables.means)["changes"].fillna("").tolist() == ["", change]


@pytest.mark.slow
def test_columns_of_different_sequences_say_so(write_study, tabulate):
    errors = {"mpjpe_mm": [1, 2, np.nan], "pa_mpjpe_mm": [1, 2, np.nan], "epe_px": [np.nan, 2, 3]}
    tables = tabulate(*write_study([(make_row(INITIAL), errors), (make_row("filter"), errors)]))
    gaps = "different sequences: no MPJPE or PA-MPJPE in c; no EPE at the joints in a."
    assert tables.prose.count(gaps) == 2 and gaps in tables.tex
    assert "different sequences" not in tabulate(*write_study(compare(-1))).prose


def test_the_caption_names_the_joints_of_each_metric(write_study, tabulate):
    some = np.where(np.isin(range(14), [1, 2, 3, 12]), 1.0, np.nan)[None]
    errors = {"mpjpe_mm": [some, some], "epe_px": [1, some]}
    parts = "pinky", "foot", *(f"toe_{n}" for n in range(4))
    names = "nose", *(f"{side}_{part}" for side in "lr" for part in parts), "r_eye"
    prose = tabulate(
        *write_study([(make_row(INITIAL), errors)], fields={"true_joints": names})
    ).prose
    assert "MPJPE is scored at 4 joints (right knee, hips, neck)." in prose
    assert re.search(r"is scored at 4 to 14 joints \(nose, pinkies, feet, .*right eye\)", prose)


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["fast", "exact"])
def test_seeds_are_one_row_and_an_interval_counts_the_sequences(write_study, tabulate, mode):
    rows, runs = make_sweep(mode)
    study, files = write_study(runs)
    result = tabulate(replace(study, methods=rows), files)
    table = pd.read_csv(result.means)
    spread = np.std([-1, 0, 4], ddof=1)
    np.testing.assert_allclose(table["epe_px"], [40, 38, 41, 43])
    np.testing.assert_allclose(table["epe_px_sd"], [np.nan, spread, spread, np.nan], rtol=1e-4)
    np.testing.assert_allclose(table["finetuning.learning_rate"], [np.nan, 0.1, 0.001, np.nan])
    assert list(table["n_seeds"]) == [1, 3, 3, 1]
    interval = table.loc[1, ["epe_px_difference_low", "epe_px_difference_high"]]
    expected = ttest_1samp([-1 + 1, -2 + 2, -6], 0).confidence_interval()
    np.testing.assert_allclose(list(interval), expected, rtol=1e-4)

    first = result.table.query("method == 'paper, learning_rate 0.1' and sequence == 'a'")
    assert dict(zip(first["seed"], first["epe_px"], strict=True)) == {0: 8, 1: 9, 7: 13}
    assert len(result.table) == 3 * len(runs)
    assert parse_tables(result.md)[0][2] == ["paper", "0.1", "38.000 ± 2.646"]
    assert r"38.000 $\pm$ 2.646" in result.tex and "3 seeds" in result.prose
    assert ("GPU" in result.prose) == (mode == "exact")
    with pytest.raises(InputError, match=r"^a: .*learning_rate 0.1 7 "):
        read_means(replace(study, methods=rows), files[:9] + files[12:])


@pytest.mark.slow
def test_a_doubt_about_one_seed_marks_that_seed_and_its_row(write_study, tabulate, provenance):
    rows, runs = make_sweep()
    study, files = write_study(runs)
    doubtful = replace(provenance, doubts=[Doubt("loss", "the loss has risen")])
    write_scores(files[6], read_scores(files[6]), doubtful)
    result = tabulate(replace(study, methods=rows), files)
    assert result.table.query("doubts == 'loss'")[["seed", "sequence"]].values.tolist() == [
        [1, "a"]
    ]
    assert list(result.summary["doubts"]) == ["", "loss", "", ""]


def test_the_longest_caption_is_short_and_the_rest_is_a_comment(write_study, tabulate):
    rows, runs = make_sweep("exact")
    study, files = write_study(runs)
    note = "A long note.\n\\end{document} " * 30
    keys = {"missing": {"d": "no video"}, "warnings": ["doubtful"], "note": note}
    tex = tabulate(replace(study, methods=rows, **keys), files).tex
    code = re.sub(r"(?m)^%.*\n", "", tex)
    (caption,) = re.findall(r"\\caption{(.*)}", code)
    assert "INCOMPLETE" in caption and "WARNING" in caption and r"$\pm$" in caption
    # The marks for a clear difference and for a partial mean would add 21 words.
    assert len(caption.split()) + 21 < 50 and not re.search(r"\.md|finetuning", code)
    assert "& learning rate &" in code and "A long note." in tex and "document" not in code


@pytest.mark.parametrize(
    ("deviation", "cell"),
    [(0.26, "40.0 ± 0.3"), (0.026, "40.0 ± 0.03"), (1e-5, "40.0"), (np.nan, "40.0")],
)
def test_no_deviation_is_printed_as_zero(deviation, cell):
    values = {"": 40.0, "_sd": deviation, "_partial": False, "_n_sequences": 3}
    summary = pd.DataFrame([values]).add_prefix("mpjpe_mm")
    assert format_means(summary, METRICS[0], "mpjpe_mm").cells == [cell]
