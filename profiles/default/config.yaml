# Settings for one machine. Snakemake reads them unless it gets --workflow-profile.
# They override those of --profile, so they must have no default-resources.
__use_yte__: true
__definitions__:
  - import os, re, runpy, sys
  # It comes with Snakemake.
  - import psutil
  - command = " ".join(sys.argv)
  # The library knows the memory limit of a container or a cluster job. It is in this clone, or installed.
  # An import would keep the Snakefile from loading its own copy of the library.
  - files = [f"{folder}/flowpose/_utils/resources.py" for folder in ("workflow/scripts", *sys.path)]
  - library = next(map(runpy.run_path, filter(os.path.isfile, files)), {})
  - measure = library.get("measure_total_memory")
  # Jobs that are submitted to a cluster do not share Snakemake's own limit, which is often tiny.
  - submits = re.search(r" (--profile|--executor|-e)\b", command) or os.getenv("SNAKEMAKE_PROFILE")
  - memory = measure() if measure and not submits else psutil.virtual_memory().total
  # Such as --dry-run, -n or -np.
  - is_dry_run = bool(re.search(r" (--dry|-[a-zA-Z]*n)", command))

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
# All jobs together use at most the memory of this machine, container or allocation.
resources:
  - gpu=1
  - ?f"mem_mb={memory // 1_000_000}"
set-resource-scopes: [gpu=local]
