# Measures the effect of each part of the paper's method. Add this file to a config:
#     snakemake --cores 2 results/table.csv ablation --configfile config/h36m.yaml config/ablation_paper.yaml
# Each row costs up to as much as the experiment itself, so delete those that you do not need.
mode: paper
ablation:
  # The network is finetuned only once. This row costs nothing.
  one cycle: {cycles: 1}

  # These share the first finetuning and its flow. Each refines its own pose, and repeats the second finetuning.
  no flow term: {paper: {weights: {flow: 0}}}
  no keypoints: {paper: {weights: {keypoints: 0}}}
  no smoothness: {paper: {weights: {temporal: 0, camera: 0}}}
  no bone lengths: {paper: {weights: {bones: 0}}}
  no prior: {paper: {weights: {prior: 0}}}

  # These repeat both finetunings.
  learning rate 5e-5: {finetuning: {learning_rate: 5.0e-5}}
  L1 loss: {finetuning: {loss: l1}}
  narrow limbs: {finetuning: {limb_width: 1 %}}

  # The exact mode trains BatchNorm, and the fast one freezes it. So one of these two rows costs nothing.
  BatchNorm trained: {finetuning: {batch_norm: train}}
  BatchNorm frozen: {finetuning: {batch_norm: frozen}, compared_with: BatchNorm trained}
