"""What a table of variants says: means, paired differences, and their confidence intervals."""

import numpy as np
import pandas as pd
import pytest
from scipy.stats import t

from flowpose.errors import InputError
from flowpose.metrics.sequence import METRICS_BY_NAME
from flowpose.metrics.summary_tables import (
    WITHOUT_TRUTH,
    Variant,
    _format_latex_table,
    build_ablation_table,
    write_ablation_table,
)

SUFFIXES = ("_low", "_high", "_difference")


def select_cycle(files, cycle):
    """The flow of one cycle, as a rule gives it."""
    return type(files)(files.poses, [files.flows[cycle]])


@pytest.fixture
def variants(metric_files, rng):
    """The estimate; a pose that is better by about 3, as is its flow; and a worse one, by 1.

    The sequences have little in common, so that values vary much more than differences.
    """
    baselines = [rng.normal(100, 30, 40), rng.normal(50, 10, 20), rng.normal(70, 10, 20)]
    changes = [
        [np.zeros_like(values) for values in baselines],
        [rng.normal(-3, 1, len(values)) for values in baselines],
        [np.ones_like(values) for values in baselines],
    ]
    names = ("as estimated", "with flow_1", "worse")
    variant_list = []
    for k, (name, change) in enumerate(zip(names, changes, strict=True)):
        files = {
            sequence: metric_files(
                f"{name} {sequence}",
                poses=[values, values + offset],
                flows=[values, values + offset],
                n_frames=len(values),
                n_scored=len(values),
            )
            for sequence, values, offset in zip(
                ("walk", "run", "sit"), baselines, change, strict=True
            )
        }
        cycle = min(k, 1)
        files = {sequence: select_cycle(files[sequence], cycle) for sequence in files}
        variant_list.append(Variant(name, "ours", None if k == 0 else names[k - 1], cycle, files))
    means = [
        np.mean([(values + offset).mean() for values, offset in zip(baselines, c, strict=True)])
        for c in changes
    ]
    return variant_list, means


def test_means_are_over_sequences_and_differences_on_the_same_frames(variants):
    variant_list, means = variants
    table = build_ablation_table(variant_list).set_index("variant")
    assert list(table.index) == ["as estimated", "with flow_1", "worse"]
    assert list(table["n_sequences"]) == [3] * 3 and list(table["n_frames"]) == [80] * 3
    for name in METRICS_BY_NAME:
        np.testing.assert_allclose(table[name], means, rtol=1e-12)
        assert (table[f"{name}_low"] < table[name]).all()
        assert (table[f"{name}_high"] > table[name]).all()
        difference, low, high = (
            table[f"{name}_difference{suffix}"].to_numpy() for suffix in ("", "_low", "_high")
        )
        assert np.isnan(difference[0]) and np.isnan(low[0])
        np.testing.assert_allclose(difference[1:], np.diff(means), rtol=1e-9)
        # The intervals of the means overlap, but the paired difference is significant.
        assert table[f"{name}_high"].iloc[1] > means[0] and high[1] < -2 and low[1] > -4


def difference(metric_files, changes):
    """The difference of a variant that changes each sequence by as much in all of its frames."""
    before, after = (
        {
            f"clip {k}": metric_files(f"{name} {k}", poses=[10.0 * k + offset], flows=[1.0])
            for k, offset in enumerate(offsets)
        }
        for name, offsets in (("before", [0] * len(changes)), ("after", changes))
    )
    table = build_ablation_table(
        [Variant("a", "ours", None, 0, before), Variant("b", "ours", "a", 0, after)]
    )
    return table.loc[
        1, [f"mpjpe_mm_difference{suffix}" for suffix in ("", "_low", "_high")]
    ].tolist()


def test_a_difference_due_to_one_sequence_has_a_wide_interval(metric_files):
    mean, low, high = difference(metric_files, [-9, 0, 0])
    assert mean == pytest.approx(-3) and low < -3 and high > 0


def test_the_interval_is_students_over_the_sequences_with_values(metric_files, rng):
    changes = rng.normal(7, 2, 6)
    bounds = t.interval(0.95, 5, loc=changes.mean(), scale=changes.std(ddof=1) / np.sqrt(6))
    assert difference(metric_files, [*changes, np.nan]) == pytest.approx([changes.mean(), *bounds])


def test_two_sequences_have_a_mean_but_no_interval(metric_files):
    np.testing.assert_array_equal(difference(metric_files, [1, np.nan, 3]), [2, np.nan, np.nan])


def test_without_ground_truth_the_table_has_the_metrics_that_need_none(metric_files, tmp_path, rng):
    """The bones have one value per sequence, which gives a mean but no interval."""
    values = rng.normal(10, 1, 12)

    def files(name, offset):
        means = dict.fromkeys((*WITHOUT_TRUTH, "pose_jerk_m_s3"), values + offset)
        means["bone_sd_mm"] = np.where(np.arange(12) == 0, 5 + offset, np.nan)
        return {"walk": metric_files(name, poses=[means], flows=[means], n_frames=12, n_scored=12)}

    variant_list = [
        Variant("a", "ours", None, 0, files("a", 0)),
        Variant("b", "ours", "a", 0, files("b", -2)),
    ]
    table = build_ablation_table(variant_list)
    assert {
        "pose_detections_px",
        "bone_sd_mm",
        "pose_accel_m_s2",
        "pose_flow_px",
        "photometric_error",
        "pose_jerk_m_s3",
    } == {name for name in table.select_dtypes(float) if not name.endswith(SUFFIXES)}
    assert table.loc[1, "pose_flow_px_difference"] == pytest.approx(-2)
    paths = [tmp_path / f"ablation.{kind}" for kind in ("csv", "md", "tex")]
    write_ablation_table(table, "mine", paths)
    lines = paths[1].read_text().partition("## Further")[0].splitlines()
    rows = [[cell.strip() for cell in line.split("|")[1:]] for line in lines if "|" in line]
    bones = rows[0].index("Bone length SD (mm)")
    mean_row, difference_row = (row for row in rows if row[1] == "b")
    assert mean_row[bones] == "**3.0**"
    # Not bold, because it has no interval.
    assert difference_row[bones + 1] == "−2.0"
    assert "only how plausible" in paths[1].read_text()
    again = pd.read_csv(paths[0])
    assert np.isnan(again.loc[1, "bone_sd_mm_low"])


def test_variants_without_any_value_are_refused(metric_files):
    files = {"walk": metric_files("walk", poses=[np.nan], flows=[np.nan])}
    with pytest.raises(InputError, match="no metric has a value for any variant of walk"):
        build_ablation_table([Variant("a", "ours", None, 0, files)])


@pytest.fixture
def written(variants, tmp_path):
    """The files of the table: csv, markdown, LaTeX; and the table and its means."""
    variant_list, means = variants
    paths = [tmp_path / f"ablation.{kind}" for kind in ("csv", "md", "tex")]
    table = build_ablation_table(variant_list)
    write_ablation_table(table, "my_data", paths)
    return *paths, table, means


def test_files_have_rounded_numbers_and_the_best_in_bold(written):
    csv, markdown, latex, table, means = written
    pd.testing.assert_frame_equal(
        pd.read_csv(csv), table, check_dtype=False, check_exact=False, rtol=1e-5
    )
    rows = [
        [cell.strip() for cell in line.split("|")[2:-1]]
        for line in markdown.read_text().partition("## Further")[0].splitlines()
        if line.startswith("| ")
    ]
    heads = [row for row in rows if row[0] == "variant"]
    by_name = {row[0]: row for row in rows[1:4]}
    halves = ((table["mpjpe_mm_high"] - table["mpjpe_mm_low"]) / 2).tolist()
    assert by_name["with flow_1"][1] == f"**{means[1]:.1f}** ± {halves[1]:.1f}"
    assert by_name["worse"][1] == f"{means[2]:.1f} ± {halves[2]:.1f}"
    # A higher PCK is better.
    pck = heads[0].index("PCK at 150 mm (%)")
    assert by_name["worse"][pck].startswith(f"**{means[2]:.1f}** ± ")
    differences = {row[0]: row for row in rows[5:]}
    assert set(differences) == {"with flow_1", "worse"}
    assert differences["with flow_1"][1] == "as estimated"
    significant = f"**−{means[0] - means[1]:.1f}** [−"
    assert differences["with flow_1"][2].startswith(significant)
    assert all(metric.heading in markdown.read_text() for metric in METRICS_BY_NAME.values())
    tex = latex.read_text()
    assert METRICS_BY_NAME["epe_reference"].heading in tex and "Jerk" not in tex
    assert tex.count(r"\toprule") == tex.count(r"\bottomrule") == 2
    cell = rf"\textbf{{{means[1]:.1f}}} {{\scriptsize $\pm$ {halves[1]:.1f}}}"
    assert rf"with flow\_1 & {cell} &" in tex


def test_the_headings_of_all_metrics_differ_and_are_plain_latex():
    headings = [metric.heading for metric in METRICS_BY_NAME.values()]
    assert len(set(headings)) == len(headings)
    cells = pd.DataFrame([["a", *["1.0"] * len(headings)]], columns=["variant", *headings])
    tex = _format_latex_table(cells, ["variant"], "caption", "tab:a")
    assert tex.isascii() and "Flow--pose consistency (px)" in tex


def test_special_characters_are_escaped_for_latex():
    cells = pd.DataFrame({"variant": ["a_b"], "EPE (px)": [r"\textbf{1.0}"]})
    tex = _format_latex_table(cells, ["variant"], r"a_b{1}$~^ & 5 % \x ± #2", "tab:a")
    escaped = r"a\_b\{1\}\$\textasciitilde{}\^{} \& 5 \% \textbackslash{}x $\pm$ \#2"
    assert rf"\caption{{{escaped}}}" in tex and r"a\_b & \textbf{1.0} \\" in tex
