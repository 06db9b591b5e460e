# Five seeds of the paper's method in the demo. `make results-seeds` adds this file to config/config.yaml.
dataset: demo-seeds
finetunings:
  fast: {seed: [0, 1, 2, 3, 4]}
methods:
  - {name: "the paper's method, fast mode", algorithm: paper, flow: quick-raft, cycles: 1}
  - {name: "control: fast mode without training", algorithm: paper, flow: quick-raft, finetuning: no-steps, cycles: 1}
