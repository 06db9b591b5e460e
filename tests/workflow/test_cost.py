"""`check` says what a run costs. An exact finetuning of hours does not start by accident."""

import os
import re
from pathlib import Path

import av
import numpy as np
import pytest
import yaml
from toy import PAPER, ROOT, Project, copy_sources, new_project

from flowpose.datasets.h36m_names import ACTIVITIES
from flowpose.paper.compact_flow import round_far_from_person
from flowpose.storage.flow_file import open_flows, write_flows
from flowpose.storage.pose_file import read_first_estimate

# Human3.6M's test set has 59 sequences with 27,100 pairs. The longest has about 1,200.
N_PAIRS, LONGEST_PAIRS = 27_100, 1_174
H36M = "config/h36m.yaml"
NO_GPU = r"no GPU was found, .* about ([\d,]+) core hours .*add device=cpu to --config"


def write_long_video(path: Path, n_pairs: int) -> None:
    """Write a video of Human3.6M's size by repeating one encoded frame."""
    with av.open(path, "w") as container:
        stream = container.add_stream("libx264", rate=50, width=1000, height=1002)
        frame = av.VideoFrame.from_ndarray(np.zeros((1002, 1000, 3), np.uint8))
        (packet,) = [*stream.encode(frame), *stream.encode()]
        for n in range(5 * n_pairs + 2):
            copy = av.Packet(bytes(packet))
            copy.stream, copy.time_base, copy.pts, copy.dts = stream, packet.time_base, n, n
            copy.duration, copy.is_keyframe = 1, True
            container.mux(copy)


@pytest.fixture(scope="module")
def h36m(tmp_path_factory) -> Project:
    """The test set with videos of the real lengths. Its other files are empty."""
    folder = tmp_path_factory.mktemp("cost") / "project"
    copy_sources(folder)
    write_long_video(folder / "long.mp4", LONGEST_PAIRS)
    write_long_video(folder / "short.mp4", (N_PAIRS - LONGEST_PAIRS) // 58)
    for subject in ("S9", "S11"):
        (videos := folder / "data" / "h36m" / subject / "Videos").mkdir(parents=True)
        for action in (name + take for name in ACTIVITIES for take in ("", " 1")):
            video = "long.mp4" if (subject, action) == ("S9", "Discussion 1") else "short.mp4"
            os.link(folder / video, videos / f"{action}.60457274.mp4")
    for name in ("data_3d_h36m.npz", "data_2d_h36m_gt.npz"):
        (folder / "data" / "h36m" / name).touch()
    return Project(folder, H36M)


@pytest.fixture(autouse=True)
def without_gpu(monkeypatch):
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "")


def read_cost(text: str, row: str = "all together") -> tuple[float, float]:
    """The core hours and the bytes that `check` has stated for a row."""
    found = re.search(rf"^    {row} +(\S+) core (\w+) +(\S+) ([MG]B)$", text, re.M)
    assert found, text
    units = {"minutes": 1 / 60, "hours": 1, "MB": 1e6, "GB": 1e9}
    hours, n_bytes = (float(found[n].replace(",", "")) * units[found[n + 1]] for n in (1, 3))
    return hours, n_bytes


def test_check_states_the_time_and_the_disk_of_the_papers_experiment(h36m):
    # As plain sequences, the videos need no labels and no estimates.
    config = yaml.safe_load((ROOT / H36M).read_text()) | {"estimators": {"metro": {}}}
    del config["human36m"]
    videos = ["long.mp4", *["short.mp4"] * 58]
    project = Project(h36m.folder)
    project.write_config(config | {"sequences": {f"s{n}": {"video": videos[n]} for n in range(59)}})
    run = project.snakemake(target="check")
    assert run.ok and run.jobs() == {"check": 1}, run.text
    assert "27,100 pairs of frames" in run.text
    # A pair takes 40 s for each flow, and 120 s in each of 8 epochs.
    for row, seconds in (("first estimate", 40), ("paper, 1 cycle", 1040), ("all together", 2040)):
        assert read_cost(run.text, row)[0] == pytest.approx(N_PAIRS * seconds / 3600, rel=0.01)
    # The other rows have no large files of their own.
    n_bytes = read_cost(run.text)[1]
    assert n_bytes == read_cost(run.text, "paper, 2 cycles")[1]
    stated = re.findall(r"(\d+)\sGB", (ROOT / "docs/benchmarks.md").read_text())
    assert pytest.approx(n_bytes / 1e9, rel=0.03) in map(int, stated)


@pytest.mark.slow
def test_the_papers_experiment_does_not_start_without_a_gpu(h36m):
    outdated = h36m.folder / "results/h36m/S9 Walking/frames.h5"
    outdated.parent.mkdir(parents=True)
    outdated.touch()
    run = h36m.snakemake()
    assert not run.ok and not run.jobs() and "Traceback" not in run.text, run.text
    assert list(h36m.folder.glob("results/h36m/**/*.*")) == [outdated]
    # Both of its rows have the same first finetuning.
    hours = int(re.search(NO_GPU, run.text)[1].replace(",", ""))
    assert hours == pytest.approx(2 * 8 * N_PAIRS * 120 / 3600, rel=0.01)


@pytest.fixture
def long_training(project):
    """The toy with an exact finetuning of 11 hours, which fails before its first step."""
    project.keep_only("right")
    project.set("device", "auto")
    project.set("finetunings", {"exact": {"epochs": 5000}})
    project.set("methods", [PAPER | {"finetuning": "exact", "cycles": 1}])
    stop = "raise ValueError('the training begins'); loss = finetune("
    project.edit("workflow/scripts/finetune.py", "loss = finetune(", stop)
    return project


def test_an_exact_finetuning_of_hours_stops_at_once_unless_the_cpu_is_asked_for(long_training):
    run = long_training.snakemake()
    assert not run.ok and not run.jobs() and re.search(NO_GPU, run.text)[1] == "11", run.text
    assert long_training.planned()["finetune"] == 1
    run = long_training.snakemake("--config", "device=cpu")
    assert "ValueError: the training begins" in run.text, run.text


@pytest.mark.slow
def test_its_job_stops_too_but_other_targets_run(long_training):
    """On a cluster and in a module, nothing is checked at the start."""
    run = long_training.snakemake("--no-hooks")
    assert run.jobs()["finetune"] == 1 and re.search(NO_GPU, run.text)[1] == "11", run.text
    run = long_training.snakemake("--force", target="results/toy/right/truth.h5")
    assert run.ok and run.jobs() == {"assemble_truth": 1}, run.text


@pytest.mark.slow
def test_the_ablation_of_the_papers_terms_shares_the_first_finetuning(h36m):
    """Five rows repeat the second finetuning, and four both. One more row needs none."""
    project = Project(h36m.folder, [H36M, "config/ablation_paper.yaml"])
    planned, n = project.planned("--config", "human36m={actions: [Photo 1]}"), 2
    for rule in ("extract_frames", "assemble_estimates", "estimate_flow"):
        assert planned[rule] == n
    assert planned["finetune"] == planned["estimate_finetuned_flow"] == n * (1 + 4)
    assert planned["finetune_again"] == planned["estimate_finetuned_flow_again"] == n * (1 + 5 + 4)


@pytest.mark.slow
def test_real_files_are_as_large_as_stated(tmp_path, downloads, provenance):
    """A real video, with a megapixel and a person of 460 px, as in Human3.6M."""
    demo = yaml.safe_load((ROOT / "config" / "config.yaml").read_text())["sequences"]["cam01"]
    weights = downloads("resources/downloads/raft-sintel/raft-sintel.pth")
    config = {
        "dataset": "real",
        "frames": {"first": 0, "step": 6, "count": 3, "width": 750},
        "sequences": {"a": demo | {"video": str(downloads(demo["video"])), "crop": None}},
        "flows": {"raft-exact": {"weights": str(weights), "iterations": 8}},
        "methods": [
            {"algorithm": "first", "flow": "dis"},
            {"algorithm": "paper", "flow": "raft-exact", "finetuning": "exact", "cycles": 1},
        ],
    }
    project, folder = new_project(tmp_path, config), tmp_path / "results/real/a"
    flows = {name: folder / f"flows/{name}/flow_0.h5" for name in ("dis", "raft-exact")}
    estimates = [folder / f"estimators/mediapipe/{name}.h5" for name in ("pose_0", "keypoints")]
    targets = [str(path.relative_to(tmp_path)) for path in (*flows.values(), *estimates)]
    run = project.snakemake(target=["check", *targets])
    assert run.ok, run.text
    stated = {name: read_cost(run.text, f"first estimate, {name}")[1] for name in flows}
    for name, path in flows.items():
        n_bytes = (folder / "frames.h5").stat().st_size + path.stat().st_size
        assert stated[name] == pytest.approx(n_bytes, rel=0.15), name
    # A cycle adds the weights, their checkpoint, and a flow that is rounded far from the person.
    with open_flows(flows["raft-exact"]) as first:
        rounded = round_far_from_person(iter(first), read_first_estimate(*estimates))
        write_flows(tmp_path / "rounded.h5", rounded, provenance, lossless=True)
    n_bytes = 2 * weights.stat().st_size + (tmp_path / "rounded.h5").stat().st_size
    added = read_cost(run.text, "paper")[1] - stated["raft-exact"]
    assert added == pytest.approx(n_bytes, abs=1e6)
