"""Errors in the config end a run at once. The message names the key and the allowed values."""

import shutil

import pytest

# Each config has several errors, and all of them must be reported in one run. The unit tests of the
# settings have the other messages.
CONFIGS = {
    "keys and values": [
        ("cycels", 2, "cycels: unknown key; allowed: "),
        ("cycles", -1, "cycles: expected an integer of at least 0, found -1"),
        ("sequences.right.video", ..., "sequences.right.video: this key must be set"),
    ],
    "a download": [
        ("flow.weights", "resources/downloads/rft/a.pth", "rft/a.pth: no such file or folder (")
    ],
}


@pytest.mark.parametrize("wrong", CONFIGS.values(), ids=CONFIGS)
def test_refused(project, wrong):
    config = project.config
    for path, value, _ in wrong:
        *parents, key = path.split(".")
        node = config
        for parent in parents:
            node = node.setdefault(parent, {})
        if value is ...:
            del node[key]
        else:
            node[key] = value
    project.write_config(config)
    run = project.snakemake("--dry-run")
    assert not run.ok
    for *_, message in wrong:
        assert message in run.text
    assert "Traceback" not in run.text


def test_the_check_says_what_it_is_for(project):
    run = project.snakemake("--dry-run", target="check")
    assert not run.ok and "check: this target is for Human3.6M (add --configfile" in run.text


@pytest.mark.parametrize(
    ("key", "path", "nearby"),
    [
        ("sequences.right.video", "inputs/rihgt.avi", "inputs/right.avi"),
        ("sequences.right.true_flow.folder", "input/flow", "inputs"),
    ],
)
def test_a_path_that_leads_nowhere_ends_the_plan(project, key, path, nearby):
    """Even --keep-going does not help, but targets that do not need this file can be planned."""
    shutil.rmtree(project.folder / "results")
    config = project.config
    *parents, last = key.split(".")
    node = config
    for parent in parents:
        node = node.setdefault(parent, {})
    node[last] = path
    project.write_config(config)
    run = project.snakemake("--dry-run", "--keep-going")
    message = f"{key}: {path}: no such file or folder (did you mean {nearby}?)"
    assert not run.ok and message in run.text
    assert project.planned(target="results/toy/Walking 1/truth.h5") == {
        "extract_frames": 1,
        "assemble_truth": 1,
    }


def test_a_folder_of_videos_is_not_a_video(project):
    project.configfile = None
    run = project.snakemake("--dry-run", "--config", "video=inputs", target="all")
    assert (
        not run.ok
        and "video: inputs: a folder without images (for all videos in it: --config videos="
        in run.text
    )
