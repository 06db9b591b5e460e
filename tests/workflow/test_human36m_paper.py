"""The documented commands for Human3.6M, with the configs as they are, on a miniature of it.

A local server plays Dropbox and Google Drive. It does not have RAFT's real weights, and the whole
training takes too long on a CPU. So after the weights are refused, the last tests change their
checksum, the size of the frames and the length of the training.
"""

import hashlib
import io
import os
import re
import shlex
import shutil
import zipfile
from pathlib import Path

import pandas as pd
import pytest
import torch
import yaml
from forked_snakemake import run_snakemake
from miniature import compute_mpjpe, write_users_files
from torchvision.models.optical_flow import raft_large
from toy import ONE_THREAD, ROOT, TABLE, Project, Run, copy_sources
from web import serving

from flowpose.labels.datasets.h36m_raw import read_raw, write_labels
from tools.h36m_demo import Recording

PAPER = "results/table.csv --configfile config/h36m.yaml"
CHECK = "check --configfile config/h36m.yaml"
FETCH = "fetch --configfile config/h36m.yaml"
CLUSTER = f"--profile profiles/slurm {PAPER} --config device=cuda"
FAST = "--configfile config/h36m_fast.yaml"
SAMPLE = "benchmarks/configs/h36m_sample_fast.yaml"
DOWNLOADS = yaml.safe_load((ROOT / "config" / "h36m.yaml").read_text())["downloads"]
SUBJECTS = ("S9", "S11")
ONE_SUBJECT = "human36m={subjects: [S9]}"
RECORDINGS = [
    Recording("S9", "Walking 1", "cam01", range(12)),
    Recording("S11", "Walking 1", "cam04", range(12)),
]
# Python runs this at the start of every job.
SITECUSTOMIZE = """
import requests, web
requests.adapters.HTTPAdapter.send = web.redirect_https({address!r})
"""


def run(folder, arguments, *more, fork_jobs=False) -> Run:
    """Forked jobs start faster, but their downloads do not reach the server."""
    code, text = run_snakemake(["--cores", "2", *shlex.split(arguments), *more], folder, fork_jobs)
    return Run(code == 0, text)


@pytest.fixture
def folder(tmp_path):
    copy_sources(tmp_path / "project")
    return tmp_path / "project"


@pytest.fixture
def server(tmp_path, monkeypatch):
    """The server that gets the https requests of all jobs."""
    site = tmp_path / "site"
    site.mkdir()
    shutil.copy(ROOT / "tests" / "helpers" / "web.py", site)
    monkeypatch.setenv("PYTHONPATH", str(site), prepend=os.pathsep)
    monkeypatch.setenv("NO_PROXY", "*")
    with serving() as server:
        (site / "sitecustomize.py").write_text(SITECUSTOMIZE.format(address=server.url("")))
        yield server


def write_licensed_files(folder, downloads) -> list[float]:
    """Write videos, labels and estimates. Returns METRO's MPJPE for each subject, mm."""
    write_users_files(folder, downloads, RECORDINGS)
    data = folder / "data" / "h36m"
    raw = {subject: read_raw(data / subject, subject, on_bad_file=print) for subject in SUBJECTS}
    write_labels(data / "data_3d_h36m.npz", data / "data_2d_h36m_gt.npz", raw)
    return list(map(compute_mpjpe, RECORDINGS))


def move_to_drive(server, folder, folder_id) -> None:
    """Serve a folder as Google Drive does, and delete it."""
    links = []
    for path in sorted(folder.iterdir()):
        path_id = hashlib.md5(bytes(path)).hexdigest()
        if path.is_dir():
            move_to_drive(server, path, path_id)
            address = f"drive/folders/{path_id}"
        else:
            server.files[f"/drive.google.com/uc?id={path_id}"] = path.read_bytes()
            address = f"file/d/{path_id}/view"
        links.append(f'<a href="https://drive.google.com/{address}">{path.name}</a>')
    page = f"<title>{folder.name}</title>{''.join(links)}"
    server.files[f"/drive.google.com/embeddedfolderview?id={folder_id}"] = page.encode()
    shutil.rmtree(folder)


def serve_random_weights(server) -> str:
    """Serve an archive like that of RAFT's authors. Returns the SHA-256 of its weights."""
    weights, archive = io.BytesIO(), io.BytesIO()
    torch.manual_seed(0)
    torch.save(raft_large().state_dict(), weights)
    with zipfile.ZipFile(archive, "w") as zipped:
        zipped.writestr("models/raft-things.pth", weights.getvalue())
    server.files[DOWNLOADS["raft-things"]["url"].removeprefix("https:/")] = archive.getvalue()
    return hashlib.sha256(weights.getvalue()).hexdigest()


def test_these_are_the_documented_commands():
    page = " ".join((ROOT / "docs/how-to/reproduce.md").read_text().replace("\\\n", "").split())
    for command, cores in (CHECK, 2), (PAPER, 4):
        assert f"snakemake --cores {cores} {command} " in page
    recipe = (ROOT / "Makefile").read_text().partition("\nh36m:")[2].partition("\n\n")[0]
    commands = [f"\t$(SNAKEMAKE) {target} {FAST} $(SET_KEYS)" for target in ("check", TABLE)]
    assert recipe.splitlines()[1:] == commands and f"snakemake {CLUSTER} " in page


def test_the_real_recording_runs_rows_of_the_whole_data_set():
    ignored = dict.fromkeys(["estimator", "cycles", "compared_with"])
    whole, sample = (
        [row | ignored for row in yaml.safe_load(text)["methods"]]
        for text in map(Path.read_text, (ROOT / FAST.split()[1], ROOT / SAMPLE))
    )
    assert all(row in whole for row in sample)


@pytest.mark.slow
@pytest.mark.parametrize("more", [[], ["--forcerun", "all", "results/h36m/cycles.png"]])
def test_all_missing_licensed_files_are_named_by_the_planning(folder, more):
    failed = run(folder, PAPER, *more, "-n")
    assert not failed.ok and "Traceback" not in failed.text
    assert re.search(f"human36m: .*{re.escape(str(folder))}", failed.text)
    assert set(re.findall("^ +(data/.*)", failed.text, re.MULTILINE)) == {
        "data/h36m/S9/Videos/*.60457274.mp4",
        "data/h36m/S11/Videos/*.60457274.mp4",
        "data/h36m/data_3d_h36m.npz",
        "data/h36m/data_2d_h36m_gt.npz",
    }
    assert "human36m.subjects" in failed.text
    # Downloads alone need no licensed files.
    assert run(folder, FETCH, "-n").jobs().keys() >= {
        "fetch_download",
        "fetch_metro",
        "fetch_dcpose",
    }


@pytest.mark.slow
def test_the_demo_lists_the_rules_of_the_paper_and_says_what_they_need(folder):
    listed = run(folder, "--list-rules").text.split()
    assert {"prepare_videopose3d_npz", "fetch_metro", "fetch_dcpose"} <= set(listed)
    assert "flowpose study h36m" in run(folder, "fetch_metro").text
    assert "human36m.raw: " in run(folder, "prepare_videopose3d_npz").text


@pytest.mark.release
def test_the_remedies_for_a_failing_drive_work(folder, server):
    copy, drive_id = folder / "unpacked", DOWNLOADS["metro"]["gdrive"]
    for subject in SUBJECTS:
        (copy / subject).mkdir(parents=True)
        (copy / subject / "a.npz").write_text(subject)
    move_to_drive(server, shutil.copytree(copy, folder / "drive"), drive_id)
    paths = {content: path for path, content in server.files.items()}
    listing = next(path for content, path in paths.items() if b"<title>S11" in content)
    project = Project(folder)
    project.edit("workflow/scripts/flowpose/io/storage/drive.py", "time.sleep(pause_s)", "pass")
    wanted = "resources/downloads/metro/S11/a.npz"
    command = f"{wanted} --configfile config/h36m.yaml"

    whole, server.files[listing] = server.files[listing], b"<title>S11</title>"
    failed = run(folder, command)
    assert not failed.ok and re.search("subfolder.*S11", failed.text), failed.text

    server.files[listing] = whole
    del server.files[paths[b"S11"]]
    failed = run(folder, command)
    assert not failed.ok and "1 of 2 files" in failed.text, failed.text
    assert (folder / "resources/downloads/metro/fetched/S9/a.npz").read_text() == "S9"

    key = re.search("replace `(.*?)` in the config", failed.text)[1]
    project.edit("config/h36m.yaml", key, "folder: unpacked")
    server.requests.clear()
    done = run(folder, command)
    assert done.ok and not server.requests, done.text
    assert (folder / wanted).read_text() == (copy / "S11/a.npz").read_text() == "S11"


def run_the_papers_experiment(folder, server, downloads) -> list[float]:
    """Follow docs/how-to/reproduce.md, and check each step. Returns METRO's MPJPE by subject,
    mm."""
    # Nothing is downloaded while the licensed files are missing.
    assert not run(folder, PAPER).ok and not server.requests
    errors = write_licensed_files(folder, downloads)
    for name in ("metro", "dcpose"):
        move_to_drive(server, folder / f"{name}_estimates_h36m", DOWNLOADS[name]["gdrive"])
    sha256 = serve_random_weights(server)
    refused = run(folder, CHECK, "--config", "frames={width: 128}")
    assert not refused.ok, refused.text
    assert re.search(r"raft-things: .*raft-things\.pth.* fcfa4125d6418f4de95d84", refused.text)
    assert re.search("C_T_V1.*could not compare", refused.text)
    assert not (folder / "resources/downloads/raft-things/raft-things.pth").exists()

    small = [*ONE_THREAD, "--config", "frames={width: 128}", "device=cpu"]
    small += [f"downloads={{raft-things: {{sha256: '{sha256}'}}}}"]
    checked = run(folder, CHECK, *small)
    assert checked.ok and f"{sum(errors) / 2:.2f}" in checked.text, checked.text
    small += [ONE_SUBJECT, "finetunings={exact: {epochs: 1}}"]
    paper = run(folder, PAPER, *small, fork_jobs=True)
    assert paper.ok and paper.jobs()["finetune_again"] == 1, paper.text
    results = folder / "results/h36m/S9 Walking 1/paper/metro.raft-exact.exact"
    # Each of the seven jobs with RAFT states its time.
    seconds = [pd.read_table(file).s[0] for file in folder.glob("results/h36m/*/logs/*.tsv")]
    assert len(seconds) == 7 and min(seconds) > 0
    trained = torch.load(results / "paper/weights_2.pt")
    initial = torch.load(folder / "resources/downloads/raft-things/raft-things.pth")
    first_layer = "feature_encoder.convnormrelu.0.weight"
    assert not torch.equal(trained[first_layer], initial[first_layer])

    differences = "cropped frames|scaled frames|without JPEG|fast mode"
    assert set(re.findall(differences, " ".join(paper.text.split()))) == {"scaled frames"}
    return errors


@pytest.mark.release
def test_the_fast_experiment_runs_beside_the_papers(folder, server, downloads):
    errors = run_the_papers_experiment(folder, server, downloads)
    weights = downloads("resources/downloads/raft-sintel/raft-sintel.pth")
    flows = {name: {"weights": str(weights)} for name in ("raft-int8", "raft-control")}
    keys = [ONE_SUBJECT, "frames={max_side: 160}", f"flows={flows}"]
    fast = run(folder, f"results/h36m-fast/table.csv {FAST}", "--config", *keys, fork_jobs=True)
    assert fast.ok and not any("fetch" in rule for rule in fast.jobs()), fast.text
    assert "cropped frames" in " ".join(fast.text.split())
    # A dataset's own table as the target leaves the paper's table in place.
    assert set(pd.read_csv(folder / TABLE)["dataset"]) == {"h36m"}
    joined = pd.concat(map(pd.read_csv, folder.glob("results/h36m*/table.csv")))
    table = pd.concat(map(pd.read_csv, folder.glob("results/h36m*/sequences.csv")))
    assert sorted(joined["method"]) == sorted(table.drop_duplicates(["dataset", "method"]).method)
    table["method"] = table["method"].str.removesuffix(", raft-int8")
    rows = table.query("algorithm != 'filter'").groupby(["dataset", "method"])
    means, jitter = rows["mpjpe_reference"].mean(), rows["accel_mm"].mean()
    initial, guided = "initial estimate", "the guided method"
    for dataset, mode in ("h36m", "exact"), ("h36m-fast", "fast"):
        paper = {f"the paper's method, {mode} mode, {n}" for n in ("1 cycle", "2 cycles")}
        assert set(means[dataset].index) >= {*paper, f"control: {mode} mode without training"}
    # Both start from METRO's estimates.
    assert means[:, initial].tolist() == pytest.approx([errors[0]] * 2, abs=0.01)
    assert jitter["h36m-fast", guided] < 0.95 * jitter["h36m-fast", initial]
    # Only a test on this CPU may refuse int8.
    logs = [
        log
        for rule in ("estimate_flow", "adapt_flow")
        for log in folder.glob(f"results/h36m-fast/*/logs/{rule}*.raft-int8*.log")
    ]
    assert len(logs) == 3
    assert all(re.search(r"in int8|\.cache/int8\)", log.read_text()) for log in logs)
