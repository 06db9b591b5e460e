"""Compare what the paper's experiment costs with commit 3bf54273: `make bench-scale C2F=<folder>`.

There are three rows, which are also written to results/bench-scale.csv:

* The disk space of the whole experiment. Both versions store the flows of
  benchmarks/configs/h36m_full_size.yaml, and their sizes are extrapolated to all 59 videos.
* Snakemake's share of a core while it waits for the training of the tenth video.
* The processor time of a rehearsal with twelve tiny videos (rehearsal.py), without that wait.

The sizes of those flows at each step are written into docs/reference/results.md.
"""

import os
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import cv2
import psutil
import yaml

from benchmarks.bench_baseline import SNAKEMAKE, unpack_both
from benchmarks.measure import make_row, write_rows
from benchmarks.rehearsal import write_rehearsal
from flowpose.gpu_check.trial import N_PAIRS
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.frames_file import open_frames
from flowpose.io.storage.provenance import Provenance
from planning.configuration import FLOW_STEPS_PX
from tools import ROOT
from tools.pages import make_table, write_results

BASELINE = "3bf54273"
N_VIDEOS = 59
SEQUENCE = ROOT / "results/h36m-full-size/S9 Posing 1"
# Each flow, and how often the experiment has one like it. The flows of the second cycle and of the
# control are taken to be like that of the first cycle.
FLOWS = {
    "pretrained RAFT": (SEQUENCE / "flows/raft-exact/flow_0.h5", 1),
    "finetuned RAFT": (SEQUENCE / "paper/c2f.raft-exact.exact/flow_1.h5", 3),
}
WEIGHTS = SEQUENCE / "paper/c2f.raft-exact.exact/weights_1.pt"
# A video has three files of weights, and two checkpoints of the same size.
N_WEIGHTS = 5
# The baseline kept float32, and rounded only the finetuned flows, far from the person.
_STORE_AS_BASELINE = """
import sys
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.pose_file import read_initial_estimate
from flowpose.io.storage.provenance import Provenance
from flowpose.paper.estimate_finetuned_flow import round_far_from_person

source, target, estimator = sys.argv[1:]
initial = read_initial_estimate(f"{estimator}/pose_0.h5", f"{estimator}/keypoints.h5")
with open_flows(source) as reader:
    flows = (reader[t] for t in range(len(reader)))
    flows = flows if source.endswith("flow_0.h5") else round_far_from_person(flows, initial)
    write_flows(target, flows, Provenance("", {}, 0, "", {}), lossless=True)
"""
# Four videos each.
_ACTIONS = "human36m={actions: [Eating, Photo, Posing]}"
_HELD_VIDEO = 10
# In a job's first 15 s, Snakemake also measures its memory twice a second. A real training takes an
# hour, so that time is left out.
_SETTLE_S, _HOLD_S = 15, 20


def measure_flow(source: Path, target: Path, step_px: float) -> int:
    """Store a flow with the given step as `target`, and return the size of that file in bytes."""
    with open_flows(source) as reader:
        flows = (reader[t] for t in range(len(reader)))
        write_flows(target, flows, Provenance("", {}, 0, "", {}), step_px=step_px)
    return target.stat().st_size


def measure_baseline_flow(source: Path, target: Path, baseline: Path) -> int:
    """Store a flow with the code in the folder `baseline`, and return the file's size in bytes."""
    command = [
        sys.executable,
        "-c",
        _STORE_AS_BASELINE,
        source,
        target,
        SEQUENCE / "estimators/c2f",
    ]
    subprocess.run(command, cwd=baseline / "workflow/scripts", check=True)
    return target.stat().st_size


def compare_disk(baseline: Path) -> tuple[float, float]:
    """Write the table of the flows' sizes, and return the experiment's GB for both versions."""
    with open_frames(SEQUENCE / "frames.h5") as frames:
        n_pairs, frame_px = len(frames) - 1, frames[0][..., 0].size
        jpeg_bytes = len(cv2.imencode(".jpg", frames[0][..., ::-1])[1])

    def extrapolate_gb(sizes: list[int]) -> float:
        flow_bytes = sum(size * n for size, (_, n) in zip(sizes, FLOWS.values(), strict=True))
        weights_bytes = N_VIDEOS * N_WEIGHTS * WEIGHTS.stat().st_size
        return (N_PAIRS * (flow_bytes / n_pairs + jpeg_bytes) + weights_bytes) / 1e9

    sources, target = [path for path, _ in FLOWS.values()], baseline / "flow.h5"
    rows, total_gb = [], {}
    for step, step_px in FLOW_STEPS_PX.items():
        sizes = [measure_flow(source, target, step_px) for source in sources]
        total_gb[step] = extrapolate_gb(sizes)
        per_px = (f"{size / n_pairs / frame_px:.2f}" for size in sizes)
        rows.append([f"`{step}`", *per_px, f"{total_gb[step]:.0f}"])
    heading = ["`flow_step_px`", *(f"{name} (bytes per px)" for name in FLOWS), "Human3.6M (GB)"]
    write_results("make bench-scale", "sizes", make_table(heading, rows))
    old_gb = extrapolate_gb([measure_baseline_flow(path, target, baseline) for path in sources])
    config = yaml.safe_load((ROOT / "config/h36m.yaml").read_text())
    return old_gb, total_gb[config["flow_step_px"]]


def rehearse(version: Path) -> tuple[float, float]:
    """Run twelve tiny videos with the version of flowpose in a folder, and pause the tenth.

    Returns:
        Snakemake's share of a core during the pause in %, and the processor time of all processes
        in seconds, without the pause.
    """
    write_rehearsal(folder := version / "rehearsal")
    command = [*SNAKEMAKE, "results/table.csv", "--snakefile", version / "Snakefile"]
    command += ["--configfile", version / "config/h36m.yaml", "tiny.yaml", "--config", _ACTIONS]
    with (log := folder / "output.txt").open("w") as output:
        snakemake = psutil.Popen(command, cwd=folder, stdout=output, stderr=output)
    while len(list(folder.glob("results/h36m/*/logs/finetune.*.exact.log"))) < _HELD_VIDEO:
        if snakemake.poll() is not None:
            sys.exit(f"{log.read_text()}\nThe {version.name} version has failed.")
        time.sleep(0.5)
    share, paused_s = _pause_jobs(snakemake)
    _, status, usage = os.wait4(snakemake.pid, 0)
    if status:
        sys.exit(f"{log.read_text()}\nThe {version.name} version has failed.")
    return share, usage.ru_utime + usage.ru_stime - paused_s


def _pause_jobs(snakemake: psutil.Process) -> tuple[float, float]:
    """Pause the running jobs, and return Snakemake's share of a core in %, and its seconds."""
    jobs, before_s = snakemake.children(recursive=True), sum(snakemake.cpu_times()[:2])
    for job in jobs:
        with suppress(psutil.NoSuchProcess):
            job.suspend()
    time.sleep(_SETTLE_S)
    share = snakemake.cpu_percent(_HOLD_S)
    paused_s = sum(snakemake.cpu_times()[:2]) - before_s
    for job in jobs:
        with suppress(psutil.NoSuchProcess):
            job.resume()
    return share, paused_s


def main() -> None:
    """Measure both versions, and print the rows."""
    with unpack_both(BASELINE) as (baseline, current):
        old_gb, new_gb = compare_disk(baseline)
        (old_share, old_s), (new_share, new_s) = rehearse(baseline), rehearse(current)
    # A share of 0 has no ratio.
    share = make_row("Snakemake's share of a core, in the tenth training", new_share, "%")
    rows = [
        make_row("disk for the experiment", new_gb, "GB", old_gb),
        share | {"baseline": old_share},
        make_row("processor time of the rehearsal with 12 videos", new_s, "s", old_s),
    ]
    write_rows(rows, "bench-scale.csv")


if __name__ == "__main__":
    main()
