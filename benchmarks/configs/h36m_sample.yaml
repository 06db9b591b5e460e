# One real recording of Human3.6M: S9, Posing 1, camera 55011271, 394 frames at 10 Hz.
#     make results-h36m-poses C2F=<folder>
# docs/explanations/benchmarks.md says where the files are from. The workflow does not download them.
dataset: h36m-sample
exports: [table.csv]

sequences:
  S9 Posing 1:
    video: data/h36m-sample/images
    truth: {format: npz, file: data/h36m-sample/labels.npz}

estimators:
  # With MediaPipe's keypoints, and with its own.
  c2f: {pose: &c2f {format: npz, file: data/h36m-sample/c2f.npz}, error_mm: 70}
  c2f-alone: {pose: *c2f, keypoints: *c2f, error_mm: 70}

fps: 10
intrinsics: [1149.68, 1147.59, 508.85, 508.06]
crop: person
frames: {first: 0, step: 1, max_side: 320}

# Both methods only refine the pose, against dense inverse search.
methods:
  - {name: Gaussian filter, algorithm: filter, estimator: &all [c2f, c2f-alone, mediapipe]}
  - &paper {name: the paper's pose only, algorithm: paper, estimator: *all, flow: dis, finetuning: none}
  - {<<: *paper, name: the paper's pose only without flow, refinement: paper-without-flow, compared_with: the paper's pose only}
  - &guided {algorithm: guided, estimator: *all, flow: dis, crop_flow: none}
  - {<<: *guided, name: guided without flow, refinement: guided-without-flow, compared_with: guided}
