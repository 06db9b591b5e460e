"""The line below a table of results says truthfully which code has made the table."""

import subprocess

import pytest

from tools import pages, readme_figures


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "is_source"),
    [
        ("workflow/scripts/running/job.py", True),
        ("Snakefile", True),
        ("workflow/scripts/flowpose/guided/adaptation/fusion.onnx", True),
        ("workflow/scripts/flowpose/estimates/lifting/lifter.npz", True),
        # The benchmarks write these themselves.
        ("README.md", False),
        ("benchmarks/wild/tap_vid_backgrounds.npz", False),
    ],
)
def test_a_table_is_marked_if_a_source_differs_from_the_commit(
    tmp_path, monkeypatch, name, is_source
):
    monkeypatch.setattr(pages, "ROOT", tmp_path)
    (file := tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
    file.write_text("old")
    git = ["git", "-c", "user.name=A", "-c", "user.email=a@example.org"]
    for arguments in ["init"], ["add", "."], ["commit", "--no-gpg-sign", "-m", "Begin"]:
        subprocess.run([*git, *arguments], cwd=tmp_path, check=True, capture_output=True)
    assert "with edits" not in pages.name_origin("make results")
    file.write_text("new")
    assert ("with edits" in pages.name_origin("make results")) == is_source


def test_a_figure_of_the_readme_follows_its_table(tmp_path, monkeypatch):
    monkeypatch.setattr(readme_figures, "ROOT", tmp_path)
    rows = [["RAFT", "2.0"], ["the paper's method, fast mode, 2 cycles", "1.5"], ["other", ""]]
    table = pages.make_table(["", "EPE at the joints (px)"], rows)
    (tmp_path / "README.md").write_text(f"<!-- make results-h36m: errors -->\n\n{table}\n\nmore")
    text = "<!-- end -->\nby <!-- h36m paper -->{}<!-- --> % in 8 clips"
    assert readme_figures.update_figures(text.format(8)) == text.format(25)
