# The paper's exact finetuning against the fast one, on the demo: `make paper`.
# It takes about half an hour of CPU time. config/README.md explains all keys.
dataset: demo-paper
# JPEG frames, as in the authors' code.
frames: {jpeg: true}
metrics: [mpjpe_mm, epe_px, photometric_error]

finetunings:
  batch-norm: {batch_norm: train}

# A second cycle would double the time.
methods:
  - {name: fast, algorithm: paper, cycles: 1}
  - {name: BatchNorm trained, algorithm: paper, finetuning: batch-norm, cycles: 1, compared_with: fast}
  - {name: exact, algorithm: paper, flow: raft-exact, finetuning: exact, cycles: 1, compared_with: fast}
