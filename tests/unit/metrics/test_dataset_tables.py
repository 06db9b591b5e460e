"""What table.md, table.csv and the summary say together."""

import re

import numpy as np
import pandas as pd
import pytest

from flowpose.metrics.dataset_tables import TableContents, make_tables
from flowpose.metrics.main_errors import WITHOUT_TRUTH

NAMES = ("table.csv", "table.md", "summary.csv", "summary.md", "summary.tex")
TRUE_FLOW = {"epe_px": 0.5, "epe_person_px": 0, "epe_background_px": 0}
AT_JOINTS = ("epe_px", "epe_reference")


@pytest.fixture
def tabulate(metric_files, tmp_path):
    """Write the tables of three sequences. Their first errors are 10, 20 and 90."""

    def run(changes, *, flow_metrics=AT_JOINTS, pose_metrics=None, control=None, **contents):
        """`changes` has for each method what its cycles add to the errors."""
        first = {"a": 10, "b": 20, "c": 90}
        poses, flows, controls = [], [], []
        for method, added in changes.items():
            for name, error in first.items():
                errors = [error + change for change in (0, *added)]
                files = metric_files(
                    f"{method} {name}",
                    poses=[dict.fromkeys(pose_metrics, x) if pose_metrics else x for x in errors],
                    flows=[dict.fromkeys(flow_metrics, x / 10) for x in errors],
                    smoothed=dict.fromkeys(pose_metrics, error - 1) if pose_metrics else error - 1,
                    true_flow=TRUE_FLOW if "with_true_flow" in contents else None,
                    n_frames=error,
                    n_scored=error,
                )
                poses.append(files.poses)
                flows += files.flows
                if control is not None:
                    values = [error, error + control]
                    sizes = {"n_frames": error, "n_scored": error}
                    files = metric_files(f"c {method} {name}", poses=values, flows=[], **sizes)
                    controls.append(files.poses)
        contents = TableContents(
            "my set",
            {method: len(added) for method, added in changes.items()},
            list(first),
            controls=list(changes) if controls else [],
            **contents,
        )
        make_tables(contents, poses, flows, [tmp_path / name for name in NAMES], controls)
        return {name: (tmp_path / name).read_text() for name in NAMES}

    return run


def parse_tables(markdown):
    """List each table as its rows of cells."""
    blocks = (block.splitlines() for block in markdown.split("\n\n") if block.startswith("|"))
    return [
        [[cell.strip() for cell in line.split("|")[1:-1]] for line in (head, *rows)]
        for head, _, *rows in blocks
    ]


def test_the_page_begins_with_the_main_errors_and_has_one_epe(tabulate):
    page = tabulate({"paper (fast)": [-2, -3], "ours": [-6]}, control=-1.5)["table.md"]
    assert page.startswith("# Main errors of my set\n\n|")
    (head, *rows), *others = parse_tables(page)
    assert not others and page.count("EPE") == 1 and head[-1] == "EPE at the joints (px)"
    assert [(row[0], row[1], row[-1]) for row in rows] == [
        ("first estimate", "40.0", "4.000"),
        ("Gaussian filter", "39.0", ""),
        ("paper (fast), cycle 1", "38.0", "3.800"),
        ("paper (fast), cycle 2", "37.0", "3.700"),
        ("paper (fast), without flow", "38.5", ""),
        ("ours", "34.0", "3.400"),
        ("ours, without flow", "38.5", ""),
    ]
    assert len(page.splitlines()) < 30 and max(map(len, page.splitlines())) <= 120
    about = "3 sequences, with 120 frames in total. 3D errors are over 14 joints. The frame rate"
    assert about in " ".join(page.split())


def test_a_plain_mean_of_the_csv_is_that_of_the_summary(tabulate, tmp_path):
    tabulate({"paper": [-2, -3], "ours": [-6]}, left_out={"d": "no labels"})
    table, summary = (pd.read_csv(tmp_path / f"{name}.csv") for name in ("table", "summary"))
    assert set(table["sequence"]) == set("abcd")
    means = table.groupby(["method", "cycle"], sort=False)["mpjpe_mm"].mean()
    assert means.tolist() == summary["mpjpe_mm"].tolist() == [40, 38, 37, 40, 34, 39]
    assert summary["mpjpe_mm_pooled"][0] == pytest.approx((10**2 + 20**2 + 90**2) / 120, 1e-5)


def test_the_authors_numbers_lead_a_reproduction(tabulate):
    published = {"mpjpe_mm": [11, 22], "epe_reference": None}
    page = tabulate({"paper (exact)": [-2, -3]}, published=published)["table.md"]
    authors, (head, *_) = parse_tables(page)
    assert authors[1:] == [
        ["paper (exact)", "71.67", "68.67", "7.167", "6.967", "6.867"],
        ["published", "11.00", "22.00", "", "", ""],
    ]
    assert "EPE" not in str(head)


def test_a_true_flow_is_a_row_and_the_dense_errors_come_first(tabulate):
    dense = ("epe_person_px", "epe_background_px", *AT_JOINTS)
    files = tabulate({"ours": [-6]}, flow_metrics=dense, with_true_flow=["a", "b"])
    flow, pose = parse_tables(files["table.md"])
    assert flow[0][1:] == [
        f"EPE {where} (px)" for where in ("on the person", "on the background", "at the joints")
    ]
    assert flow[-1] == ["true flow", "0.000", "0.000", "0.500"]
    assert [row[0] for row in pose[1:]] == ["first estimate", "Gaussian filter", "ours"]
    assert "known in 2 sequences" in " ".join(files["table.md"].split())
    # The ground truth does not compete with the methods.
    assert (
        r"\textbf{3.400}" in files["summary.tex"] and r"\textbf{0.500}" not in files["summary.tex"]
    )


def test_labels_in_2d_give_an_error_of_the_pose(tabulate):
    page = tabulate({"ours": [-6]}, pose_metrics=["error_2d_px"])["table.md"]
    assert parse_tables(page)[0][0][1:] == ["2D error (px)", "EPE at the joints (px)"]


def test_without_ground_truth_the_page_says_so_and_is_no_wider(tabulate):
    page = tabulate({"ours": [-6]}, pose_metrics=WITHOUT_TRUTH, flow_metrics=WITHOUT_TRUTH)
    page = page["table.md"]
    assert "only how plausible" in " ".join(page.split()) and "nan" not in page
    assert max(map(len, page.splitlines())) <= 120


def test_latex_prints_no_loss_in_bold(tabulate):
    """The method is worse than its estimate and its control, in every sequence."""
    tex = tabulate({"ours": [4]}, control=2, metrics=["mpjpe_mm", "epe_px"])["summary.tex"]
    bold = [(line.split(" &")[0], re.findall(r"textbf{(.*?)}", line)) for line in tex.split("\n")]
    assert [item for item in bold if item[1]] == [
        ("first estimate", ["4.000"]),
        ("Gaussian filter", ["39.0"]),
        ("Gaussian filter", ["$-$1.0"]),
    ]
    assert "+4.0 [+4.0, +4.0]" in tex
    labels = re.findall(r"\\label{(.*)}", tex)
    assert labels == ["tab:my-set-summary-means", "tab:my-set-summary-differences"]


def test_the_gain_from_the_flow_is_negative_like_every_gain(tabulate):
    _, differences, *_ = parse_tables(tabulate({"ours": [-6]}, control=-2)["summary.md"])
    row = dict(zip(differences[0], differences[-1], strict=True))
    assert (row["variant"], row["compared with"]) == ("with flow", "without flow")
    assert row["MPJPE (mm)"] == "**−4.0** [−4.0, −4.0]"


def test_without_cycles_there_is_only_the_first_estimate(tabulate):
    (_, *rows), *_ = parse_tables(tabulate({"ours": []})["table.md"])
    np.testing.assert_array_equal(rows, [["first estimate", "40.0", "40.0", "40.0", "4.000"]])
