# The paper's finetuning on the first 80 pairs of the real recording in h36m_sample.yaml, with C2F's pose.
#     make results-h36m C2F=<folder>
dataset: h36m-sample-flow

sequences:
  S9 Posing 1:
    video: data/h36m-sample/images
    truth: {format: npz, file: data/h36m-sample/labels.npz}

estimators:
  c2f: {pose: {format: npz, file: data/h36m-sample/c2f.npz}}

fps: 10
intrinsics: [1149.68, 1147.59, 508.85, 508.06]
crop: person
follow: c2f
frames: {first: 0, step: 1, count: 81, max_side: 224}

finetunings:
  no-steps: {max_steps: 0}

methods:
  - {algorithm: paper, estimator: c2f, cycles: [1, 2]}
  - {name: without training, algorithm: paper, estimator: c2f, finetuning: no-steps, compared_with: paper}
