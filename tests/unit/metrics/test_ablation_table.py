"""What a table of variants says: means, paired differences, and how sure they are."""

import numpy as np
import pandas as pd
import pytest
from scipy.stats import t

from flowpose.errors import InputError
from flowpose.metrics.summary_tables import (
    MAIN_METRICS,
    WITHOUT_TRUTH,
    Variant,
    collect_ablation,
    latex_table,
    write_ablation,
)

WITH_TRUTH = [metric.name for metric in MAIN_METRICS if metric.name not in WITHOUT_TRUTH]
ENDS = ("_low", "_high", "_difference")


def of_cycle(files, cycle):
    """The flow of one cycle, as a rule gives it."""
    return type(files)(files.poses, [files.flows[cycle]])


@pytest.fixture
def variants(score_files, rng):
    """The estimate; a pose that is better by 3 or so, as is its flow; and a worse one, by 1.

    The sequences have little in common, so that values vary much more than differences.
    """
    drift = [rng.normal(100, 30, 40), rng.normal(50, 10, 20), rng.normal(70, 10, 20)]
    changes = [
        [np.zeros_like(of) for of in drift],
        [rng.normal(-3, 1, len(of)) for of in drift],
        [np.ones_like(of) for of in drift],
    ]
    names = ("as estimated", "with flow_1", "worse")
    found = []
    for k, (name, change) in enumerate(zip(names, changes, strict=True)):
        files = {
            sequence: score_files(
                f"{name} {sequence}",
                poses=[of, of + by],
                flows=[of, of + by],
                n_frames=len(of),
                n_scored=len(of),
            )
            for sequence, of, by in zip(("walk", "run", "sit"), drift, change, strict=True)
        }
        cycle = min(k, 1)
        files = {sequence: of_cycle(of, cycle) for sequence, of in files.items()}
        found.append(Variant(name, None if k == 0 else names[k - 1], cycle, files))
    means = [np.mean([(of + by).mean() for of, by in zip(drift, c, strict=True)]) for c in changes]
    return found, means


def test_means_are_over_sequences_and_differences_on_the_same_frames(variants):
    found, means = variants
    table = collect_ablation(found).set_index("variant")
    assert list(table.index) == ["as estimated", "with flow_1", "worse"]
    assert list(table["n_sequences"]) == [3] * 3 and list(table["n_frames"]) == [80] * 3
    for name in WITH_TRUTH:
        np.testing.assert_allclose(table[name], means, rtol=1e-12)
        assert (table[f"{name}_low"] < table[name]).all()
        assert (table[f"{name}_high"] > table[name]).all()
        difference, low, high = (
            table[f"{name}_difference{end}"].to_numpy() for end in ("", "_low", "_high")
        )
        assert np.isnan(difference[0]) and np.isnan(low[0])
        np.testing.assert_allclose(difference[1:], np.diff(means), rtol=1e-9)
        # By themselves the two are not told apart; on the same frames they are.
        assert table[f"{name}_high"].iloc[1] > means[0] and high[1] < -2 and low[1] > -4
    assert "missing" not in table and not any(name in table for name in WITHOUT_TRUTH)


def difference(score_files, changes):
    """The difference of a variant that changes each sequence by as much in all of its frames."""
    before, after = (
        {
            f"clip {k}": score_files(f"{name} {k}", poses=[10.0 * k + by], flows=[1.0])
            for k, by in enumerate(of)
        }
        for name, of in (("before", [0] * len(changes)), ("after", changes))
    )
    table = collect_ablation(
        [Variant("a", None, 0, before), Variant("b", "a", 0, after)]
    )
    return table.loc[1, [f"mpjpe_mm_difference{end}" for end in ("", "_low", "_high")]].tolist()


def test_a_difference_due_to_one_sequence_has_a_wide_interval(score_files):
    mean, low, high = difference(score_files, [-9, 0, 0])
    assert mean == pytest.approx(-3) and low < -3 and high > 0


def test_the_interval_is_students_over_the_sequences_that_are_known(score_files, rng):
    changes = rng.normal(7, 2, 6)
    bounds = t.interval(0.95, 5, loc=changes.mean(), scale=changes.std(ddof=1) / np.sqrt(6))
    assert difference(score_files, [*changes, np.nan]) == pytest.approx([changes.mean(), *bounds])


def test_two_sequences_have_a_mean_but_no_interval(score_files):
    np.testing.assert_array_equal(difference(score_files, [1, np.nan, 3]), [2, np.nan, np.nan])


def test_without_any_truth_the_table_has_what_takes_none(score_files, tmp_path, rng):
    """Of bones there is one value a sequence: a mean, but no interval."""
    values = rng.normal(10, 1, 12)

    def files(name, by):
        means = dict.fromkeys((*WITHOUT_TRUTH, "pose_jerk_m_s3"), values + by)
        means["bone_sd_mm"] = np.where(np.arange(12) == 0, 5 + by, np.nan)
        return {"walk": score_files(name, poses=[means], flows=[means], n_frames=12, n_scored=12)}

    found = [
        Variant("a", None, 0, files("a", 0)),
        Variant("b", "a", 0, files("b", -2)),
    ]
    table = collect_ablation(found)
    assert {"pose_detections_px", "bone_sd_mm", "pose_accel_m_s2", "pose_flow_px"} == {
        name for name in table.select_dtypes(float) if not name.endswith(ENDS)
    }
    assert table.loc[1, "pose_flow_px_difference"] == pytest.approx(-2)
    paths = [tmp_path / f"ablation.{kind}" for kind in ("csv", "md", "tex")]
    write_ablation(table, "mine", paths)
    lines = paths[1].read_text().splitlines()
    rows = [[cell.strip() for cell in line.split("|")] for line in lines if "|" in line]
    bones = rows[0].index("Bone variation (mm)")
    of_means, of_differences = (row for row in rows if row[1] == "b")
    assert of_means[bones] == "**3.0**"
    # Not bold, as nobody knows whether it is sure.
    assert of_differences[bones + 1] == "−2.0"
    assert "only how plausible" in paths[1].read_text()
    again = pd.read_csv(paths[0])
    assert np.isnan(again.loc[1, "bone_sd_mm_low"])


def test_variants_of_which_nothing_is_known_are_refused(score_files):
    files = {"walk": score_files("walk", poses=[np.nan], flows=[np.nan])}
    with pytest.raises(InputError, match="no metric has a value for any variant of walk"):
        collect_ablation([Variant("a", None, 0, files)])


@pytest.fixture
def written(variants, tmp_path):
    """The files of the table: csv, markdown, LaTeX; and what they are of."""
    found, means = variants
    paths = [tmp_path / f"ablation.{kind}" for kind in ("csv", "md", "tex")]
    table = collect_ablation(found)
    write_ablation(table, "my_data", paths)
    return *paths, table, means


def test_files_have_digits_and_what_is_to_be_seen_first(written):
    csv, markdown, latex, table, means = written
    pd.testing.assert_frame_equal(
        pd.read_csv(csv), table, check_dtype=False, check_exact=False, rtol=1e-5
    )
    rows = [
        [cell.strip() for cell in line.split("|")[1:-1]]
        for line in markdown.read_text().splitlines()
        if line.startswith("| ")
    ]
    heads = [row for row in rows if row[0] == "variant"]
    by_name = {row[0]: row for row in rows[1:4]}
    halves = ((table["mpjpe_mm_high"] - table["mpjpe_mm_low"]) / 2).tolist()
    assert by_name["with flow_1"][1] == f"**{means[1]:.1f}** ± {halves[1]:.1f}"
    assert by_name["worse"][1] == f"{means[2]:.1f} ± {halves[2]:.1f}"
    # Of PCK more is better.
    pck = heads[0].index("PCK at 150 mm (%)")
    assert by_name["worse"][pck].startswith(f"**{means[2]:.1f}** ± ")
    differences = {row[0]: row for row in rows[5:]}
    assert set(differences) == {"with flow_1", "worse"}
    assert differences["with flow_1"][1] == "as estimated"
    sure = f"**−{means[0] - means[1]:.1f}** [−"
    assert differences["with flow_1"][2].startswith(sure)
    tex = latex.read_text()
    assert tex.count(r"\toprule") == tex.count(r"\bottomrule") == 2
    cell = rf"\textbf{{{means[1]:.1f}}} {{\scriptsize $\pm$ {halves[1]:.1f}}}"
    assert rf"with flow\_1 & {cell} &" in tex


def test_a_caption_may_have_what_latex_takes_for_its_own():
    cells = pd.DataFrame({"variant": ["a_b"], "EPE (px)": [r"\textbf{1.0}"]})
    tex = latex_table(cells, ["variant"], r"a_b{1}$~^ & 5 % \x ± #2", "tab:a")
    escaped = r"a\_b\{1\}\$\textasciitilde{}\^{} \& 5 \% \textbackslash{}x $\pm$ \#2"
    assert rf"\caption{{{escaped}}}" in tex and r"a\_b & \textbf{1.0} \\" in tex
