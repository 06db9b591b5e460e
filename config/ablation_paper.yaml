# Measures the effect of each part of the paper's method on Human3.6M. Add this file to h36m.yaml:
#     snakemake --cores 2 results/table.csv --configfile config/h36m.yaml config/ablation_paper.yaml
# Each row costs up to as much as the experiment itself, so delete those that you do not need.
# We chose these rows from the terms and settings of the authors' code. They need not be those of the paper's ablation.
refinements:
  no-keypoints: {weights: {keypoints: 0}}
  no-smoothness: {weights: {temporal: 0, camera: 0}}
  no-bone-lengths: {weights: {bones: 0}}
  no-prior: {weights: {prior: 0}}

finetunings:
  higher-rate: {mode: exact, limb_width: 30 px, learning_rate: 5.0e-5}
  l1-loss: {mode: exact, limb_width: 30 px, loss: l1}
  narrow-limbs: {mode: exact, limb_width: 10 px}
  frozen-batch-norm: {mode: exact, limb_width: 30 px, batch_norm: frozen}

methods:
  - &paper {name: exact mode, algorithm: paper, estimator: metro, flow: raft-exact, finetuning: exact}
  # The network is finetuned only once. This row costs nothing.
  - {<<: *paper, name: "exact mode, one cycle", cycles: 1, compared_with: exact mode}
  - {<<: *paper, name: "control: exact mode without training", finetuning: exact-no-steps, cycles: 1, compared_with: "exact mode, one cycle"}
  # These share the first finetuning and its flow. Each refines its own pose, and repeats the second finetuning.
  - <<: *paper
    name: exact mode with another energy
    refinement: [paper-without-flow, no-keypoints, no-smoothness, no-bone-lengths, no-prior]
    compared_with: exact mode
  # These repeat both finetunings.
  - <<: *paper
    name: exact mode with another training
    finetuning: [higher-rate, l1-loss, narrow-limbs, frozen-batch-norm]
    compared_with: exact mode
