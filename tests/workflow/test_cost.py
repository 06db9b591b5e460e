"""A run says what it costs, and does not start if that is too much."""

import os
import re
from pathlib import Path

import av
import numpy as np
import pytest
import yaml
from toy import ROOT, Project, copy_sources

from flowpose.datasets.h36m_names import ACTIVITIES

# Human3.6M's test set has 59 sequences with 27,100 pairs. The longest has about 1,200.
N_PAIRS, LONGEST_PAIRS = 27_100, 1_174
PAPER = ["config/h36m.yaml"]
KEEP_NOTHING = "keep={frames: false, flows: false}"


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
    return Project(folder, PAPER)


def read_cost(text: str) -> tuple[int, float]:
    """The training steps and the bytes that a run has announced."""
    steps = re.search(r"([\d,]+) training steps", text)
    disk = re.search(r"Disk: about ([\d,.]+) ([MG])B at the peak, and [\d,.]+ .B are free", text)
    assert steps and disk, text
    n_bytes = float(disk[1].replace(",", "")) * {"M": 1e6, "G": 1e9}[disk[2]]
    return int(steps[1].replace(",", "")), n_bytes


def test_the_papers_experiment_fits_into_100_gb_and_does_not_start_on_a_cpu(h36m):
    outdated = h36m.folder / "results/h36m/S9 Walking/frames.h5"
    outdated.parent.mkdir(parents=True)
    outdated.touch()
    both_cores = ["--set-threads", "finetune=2"]
    run = h36m.snakemake(*both_cores, "--config", "device=cpu", "allow_full_disk=true")
    steps, n_bytes = read_cost(run.text)
    assert "Work: 59 sequences, 27,100 pairs of frames, 135,500 network flows" in run.text
    assert steps == 2 * 8 * N_PAIRS and 70e9 < n_bytes < 100e9
    assert not run.ok and not run.jobs() and list(h36m.folder.glob("results/**/*.*")) == [outdated]
    assert re.search(r"has no GPU, so it may take days.*allow_long_run=true", run.text)
    # The documents have the same figures.
    page = " ".join((ROOT / "docs/benchmarks.md").read_text().split())
    assert f"{round(steps, -3):,} training steps" in page and f"{n_bytes / 1e9:.0f} GB" in page


@pytest.mark.slow
def test_with_keep_off_it_fits_into_20_gb_and_a_gpu_may_start(h36m):
    run = h36m.snakemake("--dry-run", "--quiet", "rules", "--config", "device=cuda", KEEP_NOTHING)
    assert run.ok and 10e9 < read_cost(run.text)[1] < 20e9
    assert "allow_long_run" not in run.text


@pytest.mark.slow
def test_the_ablation_of_the_papers_terms_shares_the_first_finetuning(h36m):
    """Five rows repeat the second finetuning, and four both. Two more rows need none."""
    project = Project(h36m.folder, [*PAPER, "config/ablation_paper.yaml"])
    planned = project.planned(
        "--config", "human36m={actions: [Sitting, Photo 1]}", target="ablation"
    )
    n = 6
    assert planned["extract_frames"] == planned["assemble_estimates"] == n
    assert planned["finetune"] == n * (2 + 5 + 2 * 4)
    assert planned["estimate_flow"] == n * (3 + 5 + 2 * 4) and planned["check_data"] == 1


def test_a_run_that_would_fill_the_disk_names_the_key_that_allows_it(project):
    """The first flow of 4 pairs and 5 frames, of 10 terapixels each."""
    target = "results/toy/right/flow_0.h5"
    project.set("frames.width", 3_000_000)
    project.set("allow_long_run", True)
    message = r"needs about [\d,.]+ GB in results/toy, .*allow_full_disk=true"
    assert re.search(message, project.snakemake("--dry-run", target=target).text)
    run = project.snakemake(target=target)
    assert not run.ok and re.search(message, run.text) and not run.jobs()
    allowed = project.snakemake("--dry-run", "--config", "allow_full_disk=true", target=target)
    assert read_cost(allowed.text)[1] > 1e13 and not re.search(message, allowed.text)


@pytest.mark.slow
def test_a_finished_run_costs_nothing(project):
    assert "Disk:" not in project.snakemake("--dry-run", "--forcerun", "make_tables").text


@pytest.mark.slow
def test_real_files_are_as_large_as_announced(tmp_path, downloads):
    """RAFT on a real video, with a megapixel and a person of 460 px, as in Human3.6M."""
    project = Project(tmp_path / "project")
    copy_sources(project.folder)
    demo = yaml.safe_load((ROOT / "config" / "config.yaml").read_text())["sequences"]["cam01"]
    weights = downloads("resources/downloads/raft-sintel/raft-sintel.pth")
    sequence = demo | {"video": str(downloads(demo["video"])), "crop": None}
    frames = {"first": 0, "step": 6, "count": 3, "width": 750}
    config = {"dataset": "real", "mode": "paper", "device": "cpu", "frames": frames}
    config["finetuning"] = {"mode": "exact"}
    project.write_config(config | {"sequences": {"a": sequence}, "flow": {"weights": str(weights)}})
    run = project.snakemake(target="results/real/a/flow_0.h5")
    assert run.ok, run.text
    frame, flow = (
        (project.folder / f"results/real/a/{name}.h5").stat().st_size / n
        for name, n in (("frames", 3), ("flow_0", 2))
    )
    # The announcement is rounded to whole MB.
    assert read_cost(run.text)[1] == pytest.approx(3 * frame + 2 * flow, abs=0.5e6)
    lasting = N_PAIRS * frame + 4 * 59 * weights.stat().st_size
    scratch = LONGEST_PAIRS * 1002 * 1000 * 2 * 4
    assert lasting + scratch + 3 * N_PAIRS * flow == pytest.approx(90e9, rel=0.13)
    assert lasting + scratch + 3 * LONGEST_PAIRS * flow < 20e9
