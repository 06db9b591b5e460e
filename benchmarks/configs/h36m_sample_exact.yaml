# The authors' recipe on all 394 frames of the one real recording of Human3.6M (h36m_sample.yaml), at their full size.
#     make results-h36m-exact C2F=<folder>
# That command adds this file to config/h36m.yaml. It needs a GPU.
dataset: h36m-sample-exact

human36m: null
sequences:
  S9 Posing 1:
    video: data/h36m-sample/images
    truth: {format: npz, file: data/h36m-sample/labels.npz}
fps: 10
intrinsics: [1149.68, 1147.59, 508.85, 508.06]
frames: {first: 0, step: 1}

# C2F's pose and keypoints take the place of METRO's and DCPose's, and RAFT starts from its weights for Sintel.
estimators:
  c2f: {pose: &c2f {format: npz, file: data/h36m-sample/c2f.npz}, keypoints: *c2f, error_mm: 70}
flows:
  raft-exact: {weights: resources/downloads/raft-sintel/raft-sintel.pth}

# The rows of config/h36m.yaml.
methods:
  - {name: Gaussian filter, algorithm: filter, estimator: c2f}
  - {name: "the paper's method, exact mode", algorithm: paper, estimator: c2f, flow: raft-exact, finetuning: exact, cycles: [1, 2]}
  - {name: "control: exact mode without training", algorithm: paper, estimator: c2f, flow: raft-exact, finetuning: exact-no-steps, cycles: 1, compared_with: "the paper's method, exact mode, 1 cycle"}
