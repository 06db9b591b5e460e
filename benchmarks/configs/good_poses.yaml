# How much does the guided method improve a pose that is good already?
#     make results-good-poses C2F=<folder>
# The recording is that of benchmarks/configs/h36m_sample.yaml. The simulated estimators have a part of C2F's error.
dataset: good-poses
exports: [table.csv]

sequences:
  S9 Posing 1:
    video: data/h36m-sample/images
    truth: {format: npz, file: data/h36m-sample/limbs.npz}

# The keypoints are MediaPipe's.
estimators:
  c2f: {pose: &c2f {format: npz, file: data/h36m-sample/c2f.npz}}
  c2f-75: {pose: &c2f-75 {format: npz, file: data/h36m-sample/c2f-75.npz}}
  c2f-50: {pose: &c2f-50 {format: npz, file: data/h36m-sample/c2f-50.npz}}
  c2f-25: {pose: &c2f-25 {format: npz, file: data/h36m-sample/c2f-25.npz}}
  c2f-0: {pose: {format: npz, file: data/h36m-sample/c2f-0.npz}}
  c2f-stated: {pose: *c2f, error_mm: 70}
  c2f-75-stated: {pose: *c2f-75, error_mm: 52}
  c2f-50-stated: {pose: *c2f-50, error_mm: 35}
  c2f-25-stated: {pose: *c2f-25, error_mm: 17}

fps: 10
intrinsics: [1149.68, 1147.59, 508.85, 508.06]
crop: person
frames: {first: 0, step: 1, max_side: 320}

refinements:
  no-network: {network: false}

methods:
  - {name: Gaussian filter, algorithm: filter, estimator: &all [c2f, c2f-75, c2f-50, c2f-25, c2f-0]}
  - &guided {algorithm: guided, estimator: *all, flow: dis, crop_flow: none}
  - {<<: *guided, name: guided without flow, refinement: guided-without-flow, compared_with: guided}
  - {<<: *guided, name: guided without network, refinement: no-network, compared_with: guided}
  - {<<: *guided, name: guided with error_mm, estimator: [c2f-stated, c2f-75-stated, c2f-50-stated, c2f-25-stated]}
