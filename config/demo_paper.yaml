# The paper's exact finetuning against the fast one, on the demo: `make paper`.
# It takes about half an hour of CPU time. config/README.md explains all keys.
dataset: demo-paper
mode: paper
# A second cycle would double the time.
cycles: 1
# JPEG frames, as in the authors' code.
frames: {jpeg: true}
control: false
metrics: [mpjpe_mm, epe_px, photometric_error]

ablation:
  BatchNorm trained: {finetuning: {batch_norm: train}}
  exact: {finetuning: {mode: exact}}
