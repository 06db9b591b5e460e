#!/usr/bin/env bash
# Snakemake 9.27.2 uses more processor time with each job that has finished, while it only waits for
# a long job and other jobs are ready to run.
#
# Its default limit of 100 jobs per second starts a timer after each pass of the scheduler, and each
# timer causes another pass. So each finished job adds one pass per second for the rest of the run.
# With 70 finished jobs of flowpose, Snakemake itself took a fifth of a core during a finetuning.
# Here, one job counts the threads of Snakemake, after 0 and after 60 short jobs.
#
# Output seen (Python 3.11):
#   after 0 jobs: fewer than 20 threads
#   after 60 jobs: more than 40 threads
#
# Needs Linux, and python3 (3.11 or newer) with venv. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
venv/bin/python -m pip install --quiet --disable-pip-version-check snakemake==9.27.2

cat >Snakefile <<'SNAKEFILE'
import os

rule all:
    input: expand("short{n}", n=range(config["jobs"])), "long", "last"

rule short:
    output: touch("short{n}")
    priority: 2
    shell: "true"

rule long:
    output: "long"
    priority: 1
    params: pid=os.getpid()
    shell: "sleep 4; ls /proc/{params.pid}/task | wc -l >{output}"

rule last:
    output: touch("last")
    shell: "true"
SNAKEFILE

for jobs in 0 60; do
  venv/bin/snakemake --cores 1 --scheduler greedy --quiet all --directory "run$jobs" --config jobs=$jobs
  threads=$(cat "run$jobs/long")
  if ((threads < 20)); then count="fewer than 20"; elif ((threads > 40)); then count="more than 40"; else count=$threads; fi
  echo "after $jobs jobs: $count threads"
done | tee seen
diff seen - <<'EXPECTED'
after 0 jobs: fewer than 20 threads
after 60 jobs: more than 40 threads
EXPECTED
