# The README's first table: the paper's fast mode on the one real recording of Human3.6M (h36m_sample.yaml).
#     make results-h36m C2F=<folder>
# That command adds this file to config/h36m_fast.yaml.
dataset: h36m-sample-fast
exports: [table.csv]

human36m: null
sequences:
  S9 Posing 1:
    video: data/h36m-sample/images
    truth: {format: npz, file: data/h36m-sample/labels.npz}
fps: 10
intrinsics: [1149.68, 1147.59, 508.85, 508.06]
frames: {first: 0, step: 1}

# C2F's pose and keypoints take the place of METRO's and DCPose's.
estimators:
  c2f: {pose: &c2f {format: npz, file: data/h36m-sample/c2f.npz}, keypoints: *c2f, error_mm: 70}
follow: c2f

# The main rows of config/h36m_fast.yaml, with two more cycles than the paper has.
methods:
  - {name: "the paper's method, fast mode", algorithm: paper, estimator: c2f, flow: raft-int8, finetuning: long, cycles: [1, 2, 3, 4]}
  - &control {name: "control: fast mode without training", algorithm: paper, estimator: c2f, flow: raft-int8, finetuning: no-steps, cycles: 1, compared_with: "the paper's method, fast mode, 1 cycle"}
  - {<<: *control, cycles: 2, compared_with: "the paper's method, fast mode, 2 cycles"}
  - {<<: *control, cycles: 3, compared_with: "the paper's method, fast mode, 3 cycles"}
  - {<<: *control, cycles: 4, compared_with: "the paper's method, fast mode, 4 cycles"}
  - {name: Gaussian filter, algorithm: filter, estimator: c2f}
  - {name: "control: the guided pose, drawn over the flow", algorithm: drawn, estimator: c2f, compared_with: the guided method}
  - {name: the guided method, algorithm: guided, estimator: c2f}
