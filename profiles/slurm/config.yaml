# Settings for a SLURM cluster, see docs/cluster.md.
executor: slurm
# Maximum number of jobs that are queued or running, and of cores per job.
jobs: 100
cores: 4

# Adapt the partitions. If your cluster requires an account, add `slurm_account: NAME` to the defaults.
# Memory (MB) and time (minutes) grow with every attempt. For videos much larger than 1000x1000 px or
# much longer than 1000 frames, use larger values.
# For frames of 1000x1000 px, any GPU with 8 GB will do, even if all of RAFT is trained.
retries: 2
default-resources:
  slurm_partition: cpu
  mem_mb: 2000 * attempt
  runtime: 30 * attempt
set-resources:
  # With `device: auto`, a rule itself asks for a GPU only if the login node has one.
  # Only a job with a network has the input `weights`, which may be empty.
  estimate_flow: &flow
    slurm_partition: "'gpu' if 'weights' in input.keys() else 'cpu'"
    gpu: "1 if 'weights' in input.keys() else 0"
    mem_mb: "(8000 if 'weights' in input.keys() else 1000) * attempt"
    runtime: 60 * attempt
  estimate_finetuned_flow: *flow
  estimate_finetuned_flow_again: *flow
  adapt_flow: *flow
  finetune: &finetune
    slurm_partition: gpu
    gpu: 1
    mem_mb: 8000 * attempt
    runtime: 480 * attempt
  finetune_again: *finetune
# On one machine, these share its cores among the videos.
set-threads:
  find_people: 4
  draw_page: 4

# All steps before the flows of a sequence are one SLURM job. So is a figure with its scores.
groups:
  find_people: prepare
  extract_frames: prepare
  assemble_estimates: prepare
  extract_crops: prepare
  assemble_truth: prepare
  assemble_true_flow: prepare
  filter_pose: prepare
  score_true_flow: prepare
  score: measure
  draw_figures: measure

# Maximum time until other nodes see a new file, s.
latency-wait: 60

# The same as in profiles/default.
rerun-triggers: [mtime]
max-checksum-file-size: 0
rerun-incomplete: true
keep-going: true
show-failed-logs: false
