# One real recording of Human3.6M: S9, Posing 1, camera 55011271, 394 frames at 10 Hz.
#     make results-h36m C2F=<folder>
# docs/benchmarks.md says where the files are from. The workflow does not download them.
dataset: h36m-sample
mode: both
control: true

# The same images, with three different first estimates.
sequences:
  C2F:
    video: &images data/h36m-sample/images
    truth: &labels {format: npz, file: data/h36m-sample/labels.npz}
    estimates: {pose: &c2f {format: npz, file: data/h36m-sample/c2f.npz}}
  C2F with its own keypoints: {video: *images, truth: *labels, estimates: *c2f}
  MediaPipe: {video: *images, truth: *labels}

fps: 10
intrinsics: [1149.68, 1147.59, 508.85, 508.06]
crop: person
frames: {first: 0, step: 1, max_side: 320}
# Both methods only refine the pose, against dense inverse search.
flow: {model: dis, adaptation: none}
