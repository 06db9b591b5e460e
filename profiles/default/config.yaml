# Settings for one machine. Snakemake reads them unless it gets --workflow-profile.
# They override those of --profile, so they must have no default-resources.
__use_yte__: true
__definitions__:
  - import re, sys
  - from pathlib import Path
  # It comes with Snakemake.
  - import psutil
  # The memory limit of a container or a cluster job, on Linux.
  - limit = Path("/sys/fs/cgroup/memory.max")
  - limit = limit.read_text().strip() if limit.is_file() else "max"
  - installed = psutil.virtual_memory().total
  - memory = min(installed, int(limit)) if limit.isdecimal() else installed
  # Such as --dry-run, -n or -np.
  - is_dry_run = bool(re.search(r" (--dry|-[a-zA-Z]*n)", " ".join(sys.argv)))

# Settings and code become files, whose dates stand for the other triggers (docs/reference/results.md).
rerun-triggers: [mtime]
# Snakemake 9.27.2 records the checksums of a failed job's inputs, and would then keep outdated results of later jobs.
max-checksum-file-size: 0
rerun-incomplete: true
# A bad sequence does not stop the others.
keep-going: true
show-failed-logs: false
# Only a dry run says why each job runs. Do not add `rules`, which would hide the jobs' errors.
?if not is_dry_run:
  quiet: [host, reason]
# The default scheduler starts a solver whenever a job has ended.
scheduler: greedy
# One flow job at a time on the GPU. Without a GPU, flow jobs run in parallel on the cores.
# All jobs together use at most the memory of this machine.
resources:
  - gpu=1
  - ?f"mem_mb={memory // 1_000_000}"
set-resource-scopes: [gpu=local]
