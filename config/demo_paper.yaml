# The paper's exact finetuning against the fast one, on the demo: `make paper`.
# It takes about half an hour of processor time. config/README.md explains all keys.
dataset: demo-paper
mode: paper
# A second cycle would double the time.
cycles: 1
# The frames of the authors' code.
frames: {jpeg: true}
control: false
metrics: [mpjpe_mm, epe_px, photometric_error]

ablation:
  BatchNorm trained: {finetuning: {batch_norm: train}}
  exact: {finetuning: {mode: exact}}
