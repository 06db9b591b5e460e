# An ablation of the paper's method on Human3.6M: measures how much each term of the pose's energy and each setting of
# the training matters. Give this file after h36m.yaml, whose methods it replaces:
#     snakemake --cores 4 results/table.csv --configfile config/h36m.yaml config/ablation_paper.yaml
# A single row can take as long as the whole experiment of h36m.yaml, so delete the rows that you do not need. We chose
# the rows from the terms and settings in the authors' code. They may differ from the ablation in the paper.

# Each of these presets removes terms from the energy that the pose refinement minimises, by setting their weights to 0.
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
  # The method after one cycle costs no extra time, because the row above computes that cycle anyway. The control runs
  # the same cycle without a training step.
  - {<<: *paper, name: "exact mode, one cycle", cycles: 1, compared_with: exact mode}
  - {<<: *paper, name: "control: exact mode without training", finetuning: exact-no-steps, cycles: 1, compared_with: "exact mode, one cycle"}
  # One row for each changed energy. The first finetuning comes before the pose refinement, so these rows share it with
  # the full method. Each row refines its own pose, and then needs its own second finetuning.
  - <<: *paper
    name: "ablation: another energy"
    refinement: [paper-without-flow, no-keypoints, no-smoothness, no-bone-lengths, no-prior]
    compared_with: exact mode
  # One row for each changed training. These rows are the most expensive, as each needs both finetunings of its own.
  - <<: *paper
    name: "ablation: another training"
    finetuning: [higher-rate, l1-loss, narrow-limbs, frozen-batch-norm]
    compared_with: exact mode
