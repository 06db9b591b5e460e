# Do the trainings that learn from the stored flow gain as much if that flow is rounded coarsely?
#     make results-flow-step C2F=<folder>
# That command adds this file to h36m_windows.yaml, and runs it with `flow_step_px` at 1/128 and at 1/16.
# The frames are small, so that a CPU can train the whole network. A step is then about three times as large in pixels
# of the video as in the paper's experiment.
frames: {count: 16, max_side: 192}

finetunings:
  frozen: {mode: exact, batch_norm: frozen, epochs: 2, limb_width: 30 px}

methods:
  - {name: fast mode, algorithm: paper, estimator: c2f, flow: raft-int8, finetuning: fast, cycles: 2}
  - {name: "exact mode, frozen BatchNorm", algorithm: paper, estimator: c2f, flow: raft-exact, finetuning: frozen, cycles: 1}
