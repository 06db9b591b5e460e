# Settings for a SLURM cluster, see docs/how-to/cluster.md.
executor: slurm
# Write your own partitions into this file. If your cluster requires an account, add
# `slurm_account: NAME` to the default resources.
slurm-partition-config: partitions.yaml
# Snakemake waits for SLURM to start a preempted job again, which many clusters do only on request.
slurm-requeue: true
# Maximum number of jobs that are queued or running, and of cores per job.
jobs: 100
cores: 4

# Memory (MB) and time (minutes) grow with every attempt. The rules that need more say so
# themselves, and `device: cuda` makes those with a network ask for a GPU.
retries: 2
default-resources:
  mem_mb: 600 * attempt
  runtime: 30 * attempt
# On one machine, these share its cores among the videos.
set-threads:
  find_people: 4
  run_pose_model: 4
  draw_page: 4

# The short steps before the flows of a sequence are one cluster job. So are all its scores.
# find_people must stay outside, because a pose model may run between it and the others.
groups:
  extract_frames: prepare
  assemble_estimates: prepare
  assemble_truth: prepare
  assemble_true_flow: prepare
  filter_pose: prepare
  score: measure
  score_true_flow: measure
  gather_scores: measure

# Maximum time until other nodes see a new file, s.
latency-wait: 60

# The same as in profiles/default.
rerun-triggers: [mtime]
max-checksum-file-size: 0
rerun-incomplete: true
keep-going: true
show-failed-logs: false
