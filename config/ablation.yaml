# Measures the effect of each part of our method; for `mode: paper`, see ablation_paper.yaml.
# Add this file to the config of your videos:
#     snakemake --cores 2 ablation --configfile mine.yaml config/ablation.yaml
# Each row is your config with these keys changed. It is compared with "as configured" (your config), or with
# the row above it that `compared_with` names.
ablation:
  smoothed, Gaussian: &smoothed
    cycles: 1
    flow: {adaptation: none}
    pose: {smooth: gaussian}
    compared_with: as estimated
  smoothed, Savitzky-Golay:
    <<: *smoothed
    pose: {smooth: savitzky_golay}
  "mode: paper": {mode: paper, flow: {model: raft_large}}
  finetuned, two cycles: {cycles: 2, flow: {model: raft_large, adaptation: finetune}}

  # To save time, the rows that change only the pose keep the first flow, and are compared with this first row.
  flow not adapted: &pose {cycles: 1, flow: {adaptation: none}}
  no flow at all: {<<: *pose, pose: {repair: false, follow_flow: false}, compared_with: flow not adapted}
  flow not in the energy: {<<: *pose, pose: {follow_flow: false}, compared_with: flow not adapted}
  no network: {<<: *pose, pose: {network: false}, compared_with: flow not adapted}
  no repair: {<<: *pose, pose: {repair: false}, compared_with: flow not adapted}
