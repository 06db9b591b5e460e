# Add this file to config/h36m_fast.yaml, to run that on the one real recording of h36m_sample.yaml:
#     make results-h36m C2F=<folder>
#     make table CONFIG="config/h36m_fast.yaml benchmarks/configs/h36m_sample_fast.yaml"
dataset: h36m-sample-fast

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

# The same rows as in config/h36m_fast.yaml.
methods:
  - {name: Gaussian filter, algorithm: filter, estimator: c2f}
  - {name: "the paper's method", algorithm: paper, estimator: c2f, flow: raft-int8, finetuning: long, cycles: [1, 2]}
  - {name: the guided method, algorithm: guided, estimator: c2f}
  - {name: "the paper's method without flow", algorithm: paper, estimator: c2f, flow: raft-int8, finetuning: none, refinement: paper-without-flow, compared_with: "the paper's method, 1 cycle"}
  - {name: the guided method without flow, algorithm: guided, estimator: c2f, crop_flow: none, refinement: guided-without-flow, compared_with: the guided method}
  - {name: "the paper's method without training", algorithm: paper, estimator: c2f, flow: raft-int8, finetuning: no-steps, compared_with: "the paper's method, 2 cycles"}
  - {name: without pose motion, algorithm: guided, estimator: c2f, crop_flow: raft-control, compared_with: the guided method}
  - {name: pose alone, algorithm: drawn, estimator: c2f, compared_with: the guided method}
  - {name: the guided method with DIS, algorithm: guided, estimator: c2f, flow: dis}
  - {name: DIS without pose motion, algorithm: guided, estimator: c2f, flow: dis, crop_flow: dis-control, compared_with: the guided method with DIS}
