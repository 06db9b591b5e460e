# The paper's finetuning on the first 80 pairs of the real recording in h36m_sample.yaml, with C2F's pose.
#     make results-h36m C2F=<folder>
dataset: h36m-sample-flow
mode: paper

sequences:
  C2F:
    video: data/h36m-sample/images
    truth: {format: npz, file: data/h36m-sample/labels.npz}
    estimates: {pose: {format: npz, file: data/h36m-sample/c2f.npz}}

fps: 10
intrinsics: [1149.68, 1147.59, 508.85, 508.06]
crop: person
frames: {first: 0, step: 1, count: 81, max_side: 224}

ablation:
  without training: {finetuning: {max_steps: 0}}
