# Measures the effect of each term of the paper's energy. Add this file to a config with `mode: paper`:
#     snakemake --cores 2 results/table.csv ablation --configfile config/h36m.yaml config/ablation_paper.yaml
# All rows share the frames, the first finetuning and its flow. A row with other weights refines its own pose, and
# repeats the second finetuning: that is half of the experiment. Delete the rows that you do not need.
ablation:
  # RAFT is finetuned once, and the pose is not refined. This row costs nothing.
  one cycle: {cycles: 1}
  no flow term: {paper: {weights: {flow: 0}}}
  no keypoints: {paper: {weights: {keypoints: 0}}}
  no smoothness: {paper: {weights: {temporal: 0, camera: 0}}}
  no bone lengths: {paper: {weights: {bones: 0}}}
  no prior: {paper: {weights: {prior: 0}}}
