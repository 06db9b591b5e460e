# The exact mode in the windows of h36m_windows.yaml. It takes two hours on a CPU.
#     make results-h36m-modes C2F=<folder> EXACT=1
methods:
  - &exact {name: exact mode, algorithm: paper, estimator: c2f, flow: raft-exact, finetuning: exact, cycles: 1}
  - {<<: *exact, name: "control: exact mode without training", finetuning: exact-no-steps, compared_with: exact mode}
