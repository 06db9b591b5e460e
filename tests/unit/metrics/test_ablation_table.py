"""What a table of variants says: means, paired differences, and their confidence intervals."""

import numpy as np
import pandas as pd
import pytest
from scipy.stats import t

from flowpose.errors import InputError
from flowpose.metrics.main_errors import WITHOUT_TRUTH
from flowpose.metrics.sequence import METRICS_BY_NAME
from flowpose.metrics.summary_tables import (
    Variant,
    build_ablation_table,
    write_ablation_table,
)

SUFFIXES = ("_low", "_high", "_difference", "_before", "_pooled")


def read_markdown(path):
    """The cells of the two main tables, by variant and column."""
    tables = []
    for paragraph in path.read_text().partition("## Further")[0].split("\n\n"):
        if paragraph.startswith("|"):
            heading, _, *rows = (map(str.strip, line.split("|")) for line in paragraph.split("\n"))
            heading = list(heading)
            rows = (dict(zip(heading, row, strict=True)) for row in rows)
            tables.append({row["variant"]: row for row in rows})
    return tables


def select_cycle(files, cycle):
    """The flows before and after, as a rule gives them."""
    return type(files)(files.poses, [files.flows[0], files.flows[cycle]])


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
        baseline, label = (names[k - 1], name) if k else (None, None)
        variant_list.append(Variant(name, "ours", baseline, cycle, files, label, "RAFT", "METRO"))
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
        np.testing.assert_allclose(table[f"{name}_before"], means[0], rtol=1e-12)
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
        Variant("a", "ours", None, 0, files("a", 0), "a"),
        Variant("b", "ours", "a", 0, files("b", -2), "b"),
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
    means, differences = read_markdown(paths[1])
    assert means["b"]["Bone length SD (mm)"] == "**3.0**"
    # Not bold, because it has no interval.
    assert differences["b"]["Bone length SD (mm)"] == "−2.0"
    assert "interval" not in paths[1].read_text()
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
    write_ablation_table(table, "my_data", paths, metrics=["mpjpe_mm", "pck_150_percent"])
    return *paths, table, means


def test_files_have_rounded_numbers_and_the_best_in_bold(written):
    csv, markdown, latex, table, means = written
    stored = pd.read_csv(csv)
    pd.testing.assert_frame_equal(stored, table[stored.columns], check_dtype=False, rtol=1e-5)
    rows, differences = read_markdown(markdown)
    assert list(rows) == ["", *differences] == ["", "with flow_1", "worse"]
    halves = ((table["mpjpe_mm_high"] - table["mpjpe_mm_low"]) / 2).tolist()
    assert rows[""]["MPJPE (mm)"] == f"{means[0]:.1f} ± {halves[0]:.1f}"
    assert rows["with flow_1"]["MPJPE (mm)"] == f"**{means[1]:.1f}** ± {halves[1]:.1f}"
    assert rows["worse"]["MPJPE (mm)"] == f"{means[2]:.1f} ± {halves[2]:.1f}"
    # A higher PCK is better.
    assert rows["worse"]["PCK at 150 mm (%)"].startswith(f"**{means[2]:.1f}** ± ")
    assert differences["with flow_1"]["compared with"] == "first estimate"
    significant = f"**−{means[0] - means[1]:.1f}** [−"
    assert differences["with flow_1"]["MPJPE (mm)"].startswith(significant)
    assert all(metric.heading in markdown.read_text() for metric in METRICS_BY_NAME.values())
    tex = latex.read_text()
    assert "PCK at 150 mm" in tex and "EPE" not in tex
    assert tex.count(r"\toprule") == tex.count(r"\bottomrule") == 2
    cells = rf"\textbf{{{means[1]:.1f}}} $\pm$ {halves[1]:.1f}"
    assert rf"ours & with flow\_1 & RAFT & METRO & {cells} &" in tex


def test_the_best_row_is_not_bold_if_its_own_first_flow_was_better(metric_files, tmp_path):
    variants = [
        Variant(name, "ours", None, 1, {"walk": metric_files(name, poses=[1], flows=flows)}, name)
        for name, flows in (("a", [9, 8]), ("b", [2, 3]))
    ]
    paths = [tmp_path / f"ablation.{kind}" for kind in ("csv", "md", "tex")]
    write_ablation_table(build_ablation_table(variants), "mine", paths, metrics=["epe_px"])
    assert "3.000" in paths[2].read_text() and "textbf" not in paths[2].read_text()


@pytest.mark.parametrize(
    ("changes", "cell"),
    [
        ([0, 0, 0], "0"),
        ([-0.4, -0.2, -0.3], "**−0.3** [−0.5, −0.1]"),
        ([0.4, 0.2, 0.3], "+0.3 [+0.1, +0.5]"),
        ([-0.02] * 3, "+0.0 [+0.0, +0.0]"),
    ],
)
def test_a_gain_is_bold_only_if_its_printed_interval_excludes_0(
    metric_files, tmp_path, changes, cell
):
    before, after = (
        {str(k): metric_files(f"{name}{k}", poses=[x], flows=[1.0]) for k, x in enumerate(values)}
        for name, values in (("a", [0, 0, 0]), ("b", changes))
    )
    variants = [
        Variant("a", "ours", None, 0, before, "a"),
        Variant("b", "ours", "a", 0, after, "b"),
    ]
    paths = [tmp_path / f"ablation.{kind}" for kind in ("csv", "md", "tex")]
    write_ablation_table(build_ablation_table(variants), "mine", paths)
    assert read_markdown(paths[1])[1]["b"]["MPJPE (mm)"] == cell
