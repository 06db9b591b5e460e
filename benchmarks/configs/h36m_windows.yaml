# The paper's fast mode in three windows of the one real recording of Human3.6M (h36m_sample.yaml).
#     make results-h36m-modes C2F=<folder>
dataset: h36m-windows
exports: [table.csv]

# Each window has 30 pairs, and lies in the middle of a third of the 394 frames. That rule was fixed before the first run.
sequences:
  frames 50 to 80: &window
    video: data/h36m-sample/images
    truth: {format: npz, file: data/h36m-sample/labels.npz}
    frames: {first: 50}
  frames 181 to 211: {<<: *window, frames: {first: 181}}
  frames 313 to 343: {<<: *window, frames: {first: 313}}
fps: 10
intrinsics: [1149.68, 1147.59, 508.85, 508.06]

# The estimates are those of h36m_sample_fast.yaml. The frames are smaller, because the exact mode takes hours on a CPU.
crop: person
follow: c2f
frames: {step: 1, count: 31, max_side: 256}
estimators:
  c2f: {pose: &c2f {format: npz, file: data/h36m-sample/c2f.npz}, keypoints: *c2f, error_mm: 70}

finetunings:
  exact: {limb_width: 30 px}
  fast: {limb_width: 30 px}

methods:
  - &fast {name: fast mode, algorithm: paper, estimator: c2f, flow: raft-int8, finetuning: fast, cycles: 1}
  - {<<: *fast, name: "control: fast mode without training", finetuning: no-steps, compared_with: fast mode}

metrics: [mpjpe_mm, epe_px]
