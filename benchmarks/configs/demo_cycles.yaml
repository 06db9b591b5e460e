# The demo with four cycles of the paper's method, for the figure docs/cycles.png: `make results-demo`.
dataset: demo-cycles

methods:
  - {name: "the paper's method, fast mode", algorithm: paper, flow: quick-raft, cycles: [1, 2, 3, 4]}
  - &control {name: "control: fast mode without training", algorithm: paper, flow: quick-raft, finetuning: no-steps, cycles: 1, compared_with: "the paper's method, fast mode, 1 cycle"}
  - {<<: *control, cycles: 2, compared_with: "the paper's method, fast mode, 2 cycles"}
  - {<<: *control, cycles: 3, compared_with: "the paper's method, fast mode, 3 cycles"}
  - {<<: *control, cycles: 4, compared_with: "the paper's method, fast mode, 4 cycles"}
