"""When a run ends, nothing old stands beside its results, and none of them is missing."""

import shlex

import pytest
from toy import TABLE

pytestmark = pytest.mark.slow

TOY = "results/toy"
FIGURES = ["figure.png", "figure.pdf", "cycles.png", "right/cycles.png", "Walking 1/cycles.png"]


def list_outdated(project):
    paths = (project.folder / TOY).glob("**/outdated/[!.]*")
    return {str(path.relative_to(project.folder / TOY)).replace("outdated/", "") for path in paths}


def test_only_the_outdated_files_are_moved_and_the_printed_command_makes_them_again(project):
    exports = ["right/pose.csv", "right/methods/filter/pose.csv", "right/flow/flo"]
    assert project.snakemake(target=[f"{TOY}/{name}" for name in exports]).ok
    assert list_outdated(project) == set()
    old = (project.folder / TOY / exports[1]).read_bytes()
    (notes := project.folder / TOY / "right/flow/flo/notes.txt").write_text("mine")

    # No job of this run reads `show`, so only the config tells that the short paths are outdated.
    run = project.snakemake(
        "--config", "refinements={gaussian: {filter: savitzky_golay}}", "show=paper"
    )
    assert run.ok and not [rule for rule in run.jobs() if rule.startswith(("draw", "export"))]
    assert list_outdated(project) == {*FIGURES[:3], *exports}
    assert not any((project.folder / TOY / name).exists() for name in (*FIGURES[:3], *exports[:2]))
    assert (project.folder / TOY / "right/methods/filter/outdated/pose.csv").read_bytes() == old
    assert len(list((project.folder / TOY).glob("right/flow/outdated/flo/*.flo"))) == 4

    (line,) = (line for line in run.text.splitlines() if ": snakemake " in line)
    words = shlex.split(line.partition(": snakemake ")[2])
    targets, options = words[: words.index("--cores")], words[words.index("--config") :]
    run = project.snakemake(*options, target=targets)
    assert not run.ok and "flo/notes.txt: " in run.text and notes.read_text() == "mine"
    notes.unlink()
    assert project.snakemake(*options, target=targets).ok
    assert all((project.folder / TOY / name).exists() for name in (*FIGURES, *exports))
    assert (project.folder / TOY / exports[1]).read_bytes() != old
    assert project.planned(*options, target=targets) == {}

    next((project.folder / TOY).glob("right/flow/flo/*.flo")).unlink()
    assert project.planned(*options, target=targets) == {"check_export_folder": 1, "export_flow": 1}


def test_a_new_figure_moves_the_old_tables(project):
    change = "--config", "refinements={gaussian: {filter: savitzky_golay}}"
    run = project.snakemake(*change, target=f"{TOY}/figure.png")
    assert run.ok and ": snakemake all " in run.text, run.text
    assert {"table.csv", "table.md", "table.tex", "sequences.csv"} <= list_outdated(project)
    assert (project.folder / "results/outdated/table.md").exists()
    assert project.planned(*change) == {"make_tables": 1, "copy_table": 1}


@pytest.mark.release
def test_a_picture_that_the_user_has_replaced_is_not_moved(project):
    (project.folder / TOY / "figure.pdf").write_text("mine")
    assert project.snakemake("--config", "refinements={gaussian: {filter: savitzky_golay}}").ok
    assert list_outdated(project) == {"figure.png", "cycles.png"}
    assert (project.folder / TOY / "figure.pdf").read_text() == "mine"


@pytest.mark.release
def test_a_failed_run_moves_the_pictures_of_the_changed_sequence(project):
    (project.folder / "inputs/metro.npz").write_text("damaged")
    assert not project.snakemake().ok
    assert list_outdated(project) == set(FIGURES) - {"right/cycles.png"}


@pytest.mark.release
def test_a_forced_export_keeps_the_users_edit_and_a_current_one_does_not_mind_it(project):
    target = f"{TOY}/right/openpose"
    assert project.snakemake(target=target).ok
    (edited := min((project.folder / target).iterdir())).write_text("corrected")
    assert project.planned(target=target) == {}
    run = project.snakemake("--force", target=target)
    assert not run.ok and edited.name in run.text and edited.read_text() == "corrected"


@pytest.mark.release
def test_the_files_of_a_sequence_that_this_run_leaves_out_stay(project):
    project.keep_only("right")
    assert project.snakemake().ok
    assert list_outdated(project) == set(FIGURES[:3])


def test_a_deleted_file_comes_back_even_if_no_job_reads_it(project):
    def delete(path, target=TABLE):
        (project.folder / path).unlink()
        return project.planned(target=target)

    assert delete(f"{TOY}/figure.pdf", "all") == {"draw_methods": 1, "all": 1}
    assert delete("results/table.md") == {"copy_table": 1}
    assert delete(f"{TOY}/table.tex") == {"make_tables": 1, "copy_table": 1}
