# The paper's experiment on MPI-Sintel, in which its method refines only 2D joints, and no 3D pose.
# Give this file after sintel.yaml, which names the scenes:
#     snakemake --cores 2 --configfile config/sintel.yaml config/sintel_paper.yaml
# This needs a GPU, because all of RAFT is finetuned for 50 epochs.
# The paper's numbers cannot be reproduced, since the authors have not published the DCPose keypoints from which they
# started. Here, MediaPipe detects the keypoints. If you have run DCPose yourself, add this to the estimator
# `joints-2d`:
#     keypoints: {format: dcpose, file: "dcpose_sintel/result_{sequence}.json"}
dataset: sintel-paper
follow: joints-2d
# The authors take the detections as they are.
interpolate_bad_poses: false

estimators:
  joints-2d: {pose: {format: none}}
flows:
  raft-exact: {weights: resources/downloads/raft-things/raft-things.pth}
finetunings:
  exact: {epochs: 50, limb_width: 6 px}
refinements:
  paper: {learning_rate: 0.1, weights: {flow: 300, prior: 400}}

methods:
  - {name: "the paper's method, exact mode", algorithm: paper, estimator: joints-2d, flow: raft-exact, finetuning: exact, cycles: [1, 2]}
  - {name: "control: exact mode without training", algorithm: paper, estimator: joints-2d, flow: raft-exact, finetuning: exact-no-steps, cycles: 1, compared_with: "the paper's method, exact mode, 1 cycle"}
