"""After a change, the jobs that depend on it run again, and no others."""

import os
import re
import shutil
from collections import Counter
from pathlib import Path

import h5py
import numpy as np
import pytest
import torch
from code_edits import append_code, reword_sentences, run_in_each_job
from history import make_methods
from scipy.ndimage import median_filter
from toy import CONFIG, GUIDED, NETWORK_RULES, PAPER, TABLE

LIBRARY = "workflow/scripts/flowpose"
RIGHT = "results/toy/right"
WEIGHTS = f"{RIGHT}/paper/toy.small.fast/weights_1.pt"
GUIDED_POSE = "guided/toy.small.guided/pose_1.h5"
NO_REPAIR = ("--config", "refinements={guided: {repair: false}}")

# The jobs that follow from a change in one sequence. Twice such a list stands for both sequences.
SCORES = ["score"] * 4
FROM_GUIDED_FLOW = ["adapt_flow", "score"]
FROM_GUIDED_POSE = ["refine_pose", *FROM_GUIDED_FLOW]
FROM_PAPER_POSE = ["refine_pose_paper", "finetune_again", "estimate_finetuned_flow_again", "score"]
FROM_WEIGHTS = ["finetune", "estimate_finetuned_flow", *FROM_PAPER_POSE]
AFTER_INITIAL_FLOW = ["score", *FROM_WEIGHTS, *FROM_GUIDED_POSE]
FROM_FLOW = ["estimate_flow", *AFTER_INITIAL_FLOW]
FROM_ESTIMATE = ["assemble_estimates", "filter_pose", "score", *AFTER_INITIAL_FLOW]
FROM_TRUTH = ["assemble_truth", *SCORES]
FROM_VIDEO = ["extract_frames", "assemble_truth", "estimate_flow", *FROM_ESTIMATE]
TABLES = ["make_tables", "copy_table"]

FILTER = CONFIG["methods"][0]
# A key with its new value, or a file that is edited; and the jobs before the tables.
CHANGES = [
    ("refinements.guided.sigma_bone_m", 0.02, 2 * FROM_GUIDED_POSE),
    ("flows.small.iterations", 3, 2 * FROM_FLOW),
    ("flow_step_px", "1/16", 2 * FROM_FLOW),
    ("methods", [FILTER, PAPER | {"cycles": 3}, GUIDED], 2 * FROM_PAPER_POSE),
    # The figure of the cycles has scored the first cycle already.
    ("methods", [FILTER, PAPER | {"cycles": 1}, GUIDED], []),
    ("sequences.again", CONFIG["sequences"]["right"], FROM_VIDEO),
    ("sequences.right.estimators.toy.camera", "left", FROM_ESTIMATE),
    ("inputs/right.avi", None, FROM_VIDEO),
    ("inputs/truth.npz", None, 2 * FROM_TRUTH),
    ("inputs/raft.pth", None, 2 * FROM_FLOW),
    (f"{LIBRARY}/guided/refinement/energy.py", None, 2 * FROM_GUIDED_POSE),
    (f"{LIBRARY}/guided/adaptation/fusion.onnx", None, 2 * FROM_GUIDED_FLOW),
    (f"{LIBRARY}/paper/targets.py", None, 2 * FROM_WEIGHTS),
    # Only one sequence has this reader.
    (f"{LIBRARY}/estimates/sources/metro_dcpose.py", None, FROM_ESTIMATE),
]


def append_to(path: Path) -> None:
    """Edit any file, and give it an old date, as mv, cp -p, rsync -a and unzip may."""
    assert path.is_file(), path
    with path.open("ab") as stream:
        stream.write(b"EDITED = True\n")
    os.utime(path, (1e9, 1e9))


def add_rules(project, name: str, text: str) -> None:
    (project.folder / f"workflow/rules/{name}.smk").write_text(text)
    append_code(project.folder / "Snakefile", f'include: "workflow/rules/{name}.smk"')


def stages(jobs: dict[str, int]) -> dict[str, int]:
    return {rule: n for rule, n in jobs.items() if rule != "write_settings"}


@pytest.mark.slow
@pytest.mark.parametrize(("name", "value", "jobs"), CHANGES, ids=[name for name, *_ in CHANGES])
def test_a_change_reruns_what_depends_on_it(project, name, value, jobs):
    if value is None:
        append_to(project.folder / name)
    else:
        project.set(name, value)
    assert stages(project.planned()) == Counter(jobs + TABLES)


@pytest.mark.slow
def test_edits_of_other_code_repeat_no_job_of_the_papers_method(project):
    append_to(project.folder / LIBRARY / "viz/methods_figure.py")
    assert stages(project.planned(target=[TABLE, "results/toy/figure.png"])) == {"draw_methods": 1}
    others = "viz", "exports", "evaluation", "guided", "estimates/tracking", "people", "api"
    for folder in (*others, "command", "labels"):
        files = list(project.folder.glob(f"{LIBRARY}/{folder}/**/*.py"))
        assert files, folder
        for file in files:
            append_to(file)
    project.set("methods", [PAPER])
    jobs = project.planned()
    assert "score" in jobs and not jobs.keys() & {*NETWORK_RULES, "refine_pose_paper"}
    assert not jobs.keys() & {"extract_frames", "assemble_estimates"}


@pytest.mark.slow
def test_the_frames_depend_on_the_readers_only_if_the_crop_follows_a_person(project):
    project.set("sequences.right.crop", "person")
    project.set("sequences.right.follow", "toy")
    frames = [f"results/toy/{name}/frames.h5" for name in CONFIG["sequences"]]
    assert (run := project.snakemake(target=frames)).ok, run.text
    append_to(project.folder / LIBRARY / "estimates/sources/files.py")
    assert stages(project.planned(target=frames)) == {"extract_frames": 1}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "code"),
    [
        ("flow/networks/raft/estimator.py", "CONTINUED_ITERATIONS = 1"),
        ("paper/training/schedule.py", "count_steps = lambda settings, n_pairs: n_pairs // 2"),
    ],
)
def test_an_edit_of_any_code_of_the_training_gives_other_weights(project, file, code):
    before = torch.load(project.folder / WEIGHTS)
    append_code(project.folder / LIBRARY / file, code)
    run = project.snakemake(target=WEIGHTS)
    assert run.ok, run.text
    after = torch.load(project.folder / WEIGHTS)
    assert not all(torch.equal(before[name], after[name]) for name in before)


@pytest.mark.slow
def test_adding_renaming_and_reordering_methods_repeats_no_flow_and_no_pose(history):
    """The new row shares its training with an old one."""
    history.switch("added method")
    assert stages(history.run().jobs()) == Counter(["refine_pose_paper", "score", *TABLES])
    history.switch("order", "name")
    assert stages(history.planned()) == Counter(TABLES)


@pytest.mark.slow
def test_a_new_algorithm_or_estimator_repeats_nothing_even_if_the_crop_follows_a_person(history):
    paper, smooth, guided = make_methods(lambda _: False)
    options = ["--config", "crop=person", "follow=toy"]
    assert (run := history.run(*options, f"methods={[paper]}")).ok, run.text
    before = history.read_dates()
    shutil.copy(history.installation.inputs / "other.npz", history.folder)
    options.append("estimators={new: {file: other.npz, camera: left}}")
    methods = [guided | {"estimator": ["new", "toy"]}, smooth, paper]
    run = history.run(*options, f"methods={methods}")
    new = ["assemble_estimates", "filter_pose", *2 * ["refine_pose"], *SCORES]
    assert run.ok and stages(run.jobs()) == Counter(new + TABLES), run.text
    kept = {path: date for path, date in before.items() if "toy.own.fast" in str(path)}
    assert kept and kept.items() <= history.read_dates().items()


@pytest.mark.slow
def test_a_users_file_counts_by_its_content_also_in_the_folder_of_the_results(history):
    arguments = ["inputs/right/frames.h5", "--config", "results=.", "dataset=inputs"]
    assert (run := history.run(*arguments)).ok, run.text
    history.switch("video")
    assert stages(history.planned(*arguments)) == {"extract_frames": 1}


def test_edits_that_change_no_result(project):
    """All edits are tested in one plan, which is empty only if none of them matters.

    It includes edits that were undone.
    """
    library = project.folder / LIBRARY
    for file in (
        "guided/adaptation/guidance.py",
        "frames/extract_frames.py",
        "estimates/agreement.py",
        "paper/finetune.py",
    ):
        reword_sentences(library / file)
    for file in (
        # Code of pictures, on which the table does not depend.
        "viz/methods_figure.py",
        # Readers of estimates and ground truth that no sequence uses.
        "estimates/sources/keypoints.py",
        "labels/datasets/h36m_labels.py",
        # Code that does not affect results.
        *("errors.py", "io/storage/atomic.py", "../planning/cost.py", "../running/job.py"),
    ):
        append_code(library / file)
    append_code(library / "__init__.py", '__version__ += "1"')
    # A new key, which is in no settings file.
    append_code(library / "../planning/configuration.py", "class Config(Config):\n    new: int = 1")
    original = (metrics := library / "evaluation/metrics/pose.py").read_text()
    append_code(metrics)
    metrics.write_text(original)
    (project.folder / "inputs/right.avi").rename(project.folder / "moved.avi")
    project.set("sequences.right.video", "moved.avi")
    project.set("refinements.unused.repair", False)
    project.set("device", "cuda")
    project.set("allow_missing", True)
    # The order of keys in the config.
    truth = project.config["sequences"]["right"]["truth"]
    project.set("sequences.right.truth", dict(reversed(truth.items())))
    assert project.planned() == {}


def test_a_dry_run_names_what_has_changed_and_leaves_no_trace(project):
    before = read_dates(project)
    project.set("refinements.paper.weights.flow", 0.1)
    edited = ["inputs/truth.npz", f"{LIBRARY}/paper/targets.py"]
    for file in edited:
        append_to(project.folder / file)
    text, _, changes = project.snakemake("-n").text.partition("Changed since")
    setting, *files = map(str.strip, changes.splitlines()[1:])
    assert setting == "refinements.paper.weights.flow: 0.01 -> 0.1"
    assert [line.split(":")[0] for line in files] == ["flowpose/paper/targets.py", edited[0]]
    assert "reason: " in text and read_dates(project) == before


def read_dates(project):
    paths = (project.folder / "results").rglob("*")
    return {path: path.stat().st_mtime_ns for path in paths if path.is_file()}


@pytest.mark.slow
def test_the_date_of_a_users_file_does_not_count(project):
    for path in (project.folder / "inputs").iterdir():
        path.touch()
    shutil.rmtree(project.folder / ".snakemake")
    assert project.planned(target="all") == {}
    assert not list(project.folder.glob(".snakemake/metadata/*"))


@pytest.mark.release
def test_only_a_run_that_starts_outdates_anything(project):
    before, changed = read_dates(project), ["--config", "finetunings={fast: {epochs: 5}}"]
    assert project.planned(*changed)["finetune"] == 2
    summary = project.snakemake("--summary", *changed).text
    pending = re.findall(rf"^{RIGHT}/\S+/(\S+)\t.*\tupdate pending$", summary, re.MULTILINE)
    assert {"weights_1.pt", "flow_2.h5"} <= set(pending) and "flow_0.h5" not in pending
    assert not project.snakemake(*changed, "sequences={right: {truth: {file: none.npz}}}").ok
    # The terminal is closed at the end of the planning.
    hang_up = "onstart:\n    import signal\n    signal.signal(signal.SIGHUP, signal.SIG_DFL)\n"
    hang_up += "    signal.raise_signal(signal.SIGHUP)\n"
    project.edit("workflow/rules/messages.smk", "onstart:\n", hang_up)
    run = project.snakemake(*changed)
    assert not run.ok and "Building DAG" in run.text and "Error" not in run.text
    assert read_dates(project) == before and project.planned() == {}


@pytest.mark.slow
def test_a_dry_run_of_several_targets_with_new_settings(project):
    """Snakemake lists the folder of a target's input once, and sees no later file in it."""
    targets = [f"results/toy/{name}/{GUIDED_POSE}" for name in project.config["sequences"]]
    assert project.planned(*NO_REPAIR, target=targets) == {"write_settings": 1, "refine_pose": 2}


@pytest.mark.slow
def test_dates_in_the_future_hide_no_change(project):
    os.utime(project.folder / RIGHT / GUIDED_POSE, (4e9, 4e9))
    assert project.planned(*NO_REPAIR)["refine_pose"] == 2
    os.utime(project.folder / "results/toy/.settings/refinements/guided.json", (4e9, 4e9))
    run = project.snakemake(*NO_REPAIR)
    assert not run.ok and re.search("guided.json: .*future", run.text)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "rule"),
    [
        (f"{LIBRARY}/labels/assemble_truth.py", "extract_frames"),
        ("inputs/truth.npz", "assemble_truth"),
        ("results/toy/.settings/sequences/right/truth.json", "assemble_truth"),
    ],
)
def test_a_job_fails_if_its_code_or_its_files_are_edited_during_the_run(project, file, rule):
    """Otherwise its result would count as current once the edit is undone."""
    text = " " if file.endswith(".json") else "EDITED = 1"
    edit = f"snakemake.rule == {rule!r} and Path({file!r}).open('a').write({text!r})"
    run_in_each_job(project.folder, edit)
    target = "results/toy/right/truth.h5"
    run = project.snakemake("--forceall", target=target)
    assert not run.ok and re.search(rf"\.log: .*{Path(file).name}: .*changed", run.text), run.text
    assert not (project.folder / target).exists()


@pytest.mark.slow
def test_a_rule_of_ones_own_reruns_when_it_should(project):
    """It is the example in the README of the rules."""
    page = (project.folder / "workflow/rules/README.md").read_text()
    rule = re.search("```python\n(rule measure_speed.*?)```", page, re.DOTALL)[1]
    add_rules(project, "speed", rule)
    script = "from running.job import job, read_settings\nwith job(snakemake):\n"
    script += "    threshold = read_settings(snakemake.input.settings)['threshold']\n"
    script += "    open(snakemake.output[0], 'w').write(str(threshold))\n"
    (project.folder / "workflow/scripts/stages/measure_speed.py").write_text(script)
    project.set("custom.threshold", 1)
    target, own = f"{RIGHT}/flows/small/speed.csv", {"measure_speed": 1, "write_settings": 1}
    run = project.snakemake(target=target)
    assert run.ok and (project.folder / target).read_text() == "1", run.text
    shutil.rmtree(project.folder / ".snakemake")
    assert project.planned(*NO_REPAIR, target=target) == {}
    assert project.planned("--config", "custom={threshold: 2}", target=target) == own
    planned = project.planned("--config", "flows={small: {iterations: 3}}", target=target)
    assert planned == own | {"estimate_flow": 1}
    append_code(project.folder / "workflow/scripts/stages/measure_speed.py")
    assert project.planned(target=target) == own


@pytest.mark.slow
def test_an_algorithm_of_ones_own_filters_the_estimators_joints(project):
    """It is the example in the README of the rules."""
    page = (project.folder / "workflow/rules/README.md").read_text()
    rule, script = re.findall("(?s)```python\n(.*?)```", page.partition("## An algorithm")[2])[:2]
    (project.folder / "workflow/rules/median.smk").write_text(rule)
    (project.folder / "workflow/scripts/stages/median_pose.py").write_text(script)
    line = 'include: "workflow/rules/filter.smk"\n'
    project.edit("Snakefile", line, line + line.replace("filter", "median"))
    project.set("methods", [{"algorithm": "median", "estimator": "toy"}])
    target = f"{RIGHT}/median/toy.median/pose.h5"
    run = project.snakemake(target=target)
    assert run.ok, run.text
    with h5py.File(project.folder / RIGHT / "estimators/toy/pose_0.h5") as h5:
        expected = median_filter(h5["crop_axes/joints_3d"], size=(5, 1, 1), mode="nearest")
    with h5py.File(project.folder / target) as h5:
        np.testing.assert_array_equal(h5["crop_axes/joints_3d"], expected)


@pytest.mark.slow
def test_a_rule_can_be_inherited_with_another_output(project):
    add_rules(
        project, "mine", "use rule refine_pose as mine with:\n    output: GUIDED + '/mine.h5'\n"
    )
    target = f"{RIGHT}/guided/toy.small.guided/mine.h5"
    run = project.snakemake(target=[TABLE, target])
    assert run.ok and run.jobs() == {"mine": 1}, run.text
    assert stages(project.planned(*NO_REPAIR, target=target)) == {"mine": 1}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "path"),
    [
        ("flows.small.weights", "inputs/weights_2.pth"),
        ("sequences.right.video", "inputs/right.avi"),
    ],
)
def test_a_mistyped_or_deleted_file_is_an_error_also_if_there_are_results(project, key, path):
    (project.folder / path).unlink(missing_ok=True)
    project.set(key, path)
    before, run = read_dates(project), project.snakemake("--keep-going")
    assert not run.ok and "Traceback" not in run.text
    assert f"{key}: {path}: " in run.text
    assert read_dates(project) == before


@pytest.mark.slow
def test_removed_files(project):
    """They are made again, with all that follows from them."""
    (project.folder / RIGHT / GUIDED_POSE).unlink()
    assert project.planned() == Counter(FROM_GUIDED_POSE + TABLES)
    (project.folder / WEIGHTS).unlink()
    assert project.planned(target=WEIGHTS) == {"finetune": 1}
    (project.folder / RIGHT / "flows/small/flow_0.h5").unlink()
    assert project.planned() == Counter(FROM_FLOW + TABLES)


@pytest.mark.slow
def test_a_config_file_replaces_the_demo(project):
    """The name of the file may have spaces and braces."""
    project.configfile = "config/toy {2}.yaml"
    (project.folder / "config" / "toy.yaml").rename(project.folder / project.configfile)
    run = project.snakemake("--dry-run", "--forceall")
    assert run.ok and "sequence=right" in run.text and "cam01" not in run.text


@pytest.mark.slow
def test_a_study_of_a_newer_flowpose_is_refused_before_a_result_is_replaced(project):
    record = "results/toy/right/logs/.extract_frames.jsonl"
    project.edit(record, '"format_version": ', '"format_version": 9')
    project.set("frames.max_side", 64)
    dates = {path: path.stat().st_mtime_ns for path in project.folder.glob("results/**/*.h5")}
    run = project.snakemake()
    assert not run.ok and f"{record}: a newer flowpose" in run.text and "Traceback" not in run.text
    assert dates and dates == {path: path.stat().st_mtime_ns for path in dates}
