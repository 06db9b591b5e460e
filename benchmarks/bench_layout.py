"""Measure how long a GPU would wait for the other jobs of the experiment: `make bench-layout`.

    python -m benchmarks.bench_layout FOLDER

FOLDER is the output of `h36m_sample`. config/h36m.yaml runs on a few excerpts of that recording, at
their full size. `sleeping_gpu` stands in for the jobs of the GPU, and all other jobs are real.
"""

import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import yaml

from flowpose.settings import DOWNLOADS
from tools import ROOT
from tools.pages import make_table, write_results

_N_SEQUENCES, _N_FRAMES, _CORES = 6, 101, (2, 4)
_GPU_STAGES = "estimate_flow", "finetune", "estimate_finetuned_flow"
_FLOW = "results/dis/0/flows/dis/flow_0.h5"


def write_study(folder: Path, sample: Path) -> None:
    """Copy the workflow into a folder, and write the keys that shorten the experiment."""
    for name in "workflow", "config", "profiles", "envs":
        shutil.copytree(ROOT / name, folder / name, symlinks=True)
    shutil.copy(ROOT / "Snakefile", folder)
    (folder / "resources").mkdir()
    (folder / DOWNLOADS).symlink_to(ROOT / DOWNLOADS)
    text = (ROOT / "benchmarks/configs/h36m_sample_fast.yaml").read_text()
    recording: dict[str, Any] = yaml.safe_load(text.replace("data/h36m-sample", str(sample)))
    (sequence,) = recording["sequences"].values()
    keys = {name: recording[name] for name in ("human36m", "fps", "intrinsics")} | {
        "sequences": {str(n): sequence for n in range(_N_SEQUENCES)},
        "frames": {"first": 0, "step": 1, "count": _N_FRAMES},
        "estimators": {"metro": recording["estimators"]["c2f"]},
        "flows": {"raft-exact": {"weights": f"{DOWNLOADS}/raft-sintel/raft-sintel.pth"}},
    }
    (folder / "short.yaml").write_text(yaml.safe_dump(keys))


def run(folder: Path, target: str, cores: int, dataset: str) -> float:
    """Run the shortened experiment, and return its wall time in seconds."""
    command = [sys.executable, "-m", "snakemake", target, "--cores", str(cores)]
    command += ["--configfile", "config/h36m.yaml", "short.yaml"]
    command += ["--config", "device=cuda", f"dataset={dataset}"]
    variables = os.environ | {"PYTHONPATH": "", "STAND_IN_FLOW": _FLOW}
    start = time.perf_counter()
    done = subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True)
    if done.returncode:
        sys.exit(done.stderr[-3000:])
    return time.perf_counter() - start


def main(sample: Path) -> None:
    """Run the experiment once for each number of cores, and write the table into the docs."""
    rows = []
    with tempfile.TemporaryDirectory() as name:
        write_study(folder := Path(name), sample.resolve())
        run(folder, _FLOW, 2, "dis")
        for stage in _GPU_STAGES:
            script = folder / f"workflow/scripts/stages/{stage}.py"
            shutil.copy(Path(__file__).with_name("sleeping_gpu.py"), script)
        for cores in _CORES:
            wall_s = run(folder, "table", cores, f"cores-{cores}")
            files = folder.glob(f"results/cores-{cores}/**/*.slept")
            busy_s = sum(float(file.read_text()) for file in files)
            rows.append([str(cores), f"{wall_s:.0f}", f"{100 * busy_s / wall_s:.0f} %"])
    print(table := make_table(["`--cores`", "whole run (s)", "the GPU is busy"], rows))
    write_results("make bench-layout", "layout", table)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
