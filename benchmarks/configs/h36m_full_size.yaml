# The flows of the paper's experiment on ten pairs of the one real recording of Human3.6M (h36m_sample.yaml), at their
# full size and in float32. `make bench-scale C2F=<folder>` adds this file to config/h36m.yaml, and measures how much
# disk these flows take once they are rounded.
dataset: h36m-full-size
exports: [table.csv]
flow_step_px: 0

human36m: null
sequences:
  # The pairs are in the middle of the 394 frames.
  S9 Posing 1:
    video: data/h36m-sample/images
    truth: {format: npz, file: data/h36m-sample/labels.npz}
fps: 10
intrinsics: [1149.68, 1147.59, 508.85, 508.06]
frames: {first: 192, step: 1, count: 11, max_side: null}
crop: null
follow: null
estimators:
  c2f: {pose: &c2f {format: npz, file: data/h36m-sample/c2f.npz}, keypoints: *c2f, error_mm: 70}

# One epoch of one cycle already takes up to an hour on a CPU.
finetunings:
  exact: {epochs: 1}
flows:
  raft-exact: {weights: resources/downloads/raft-sintel/raft-sintel.pth}
methods:
  - {name: exact mode, algorithm: paper, estimator: c2f, flow: raft-exact, finetuning: exact, cycles: 1}
