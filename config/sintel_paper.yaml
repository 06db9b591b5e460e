# What the paper does on MPI-Sintel: it refines 2D joints alone. Add this file to sintel.yaml:
#     snakemake --cores 2 --configfile config/sintel.yaml config/sintel_paper.yaml
# This needs a GPU, because all of RAFT is finetuned in 50 epochs. The paper's numbers cannot be reproduced: the authors
# did not publish their detections, which are from DCPose. Here, MediaPipe detects the joints. If you have files of
# DCPose, write in each scene:
#     estimates: {pose: {format: none}, keypoints: {format: dcpose, file: dcpose_sintel/result_alley_2.json}}
dataset: sintel-paper
mode: paper

finetuning: {mode: exact, epochs: 50, limb_width: 6 px}
paper: {learning_rate: 0.1, weights: {flow: 300, prior: 400}}

sequences:
  alley_2: {estimates: &joints_2d {pose: {format: none}}}
  bamboo_2: {estimates: *joints_2d}
  cave_2: {estimates: *joints_2d}
  cave_4: {estimates: *joints_2d}
