#!/usr/bin/env python3
"""Submit a job script, and print only its id. Replace SLURM's options and command by your own."""

import json
import re
import subprocess
import sys
from pathlib import Path

script = Path(sys.argv[1])
# Snakemake describes the job in a comment of its script.
job = json.loads(re.search(r"^# properties = (.*)", script.read_text(), re.MULTILINE)[1])
resources, logs = job["resources"], Path(".snakemake/cluster_logs")
logs.mkdir(parents=True, exist_ok=True)

options = [
    f"--cpus-per-task={job['threads']}",
    f"--mem={resources['mem_mb']}",
    f"--time={resources['runtime']}",
    f"--output={logs}/%j.log",
    # A preempted job then uses up none of Snakemake's retries.
    "--requeue",
]
if resources["gpu"]:
    model = f"{resources['gpu_model']}:" if "gpu_model" in resources else ""
    options += [f"--gpus={model}{resources['gpu']}", "--partition=gpu"]
done = subprocess.run(["sbatch", "--parsable", *options, script], stdout=subprocess.PIPE, text=True)
# A traceback would hide the reason that sbatch has printed.
if done.returncode:
    sys.exit(done.returncode)
# The answer is "id" or "id;cluster".
print(done.stdout.strip().partition(";")[0])
