# The paper's finetuning on long sequences: four rendered scenes of 80 pairs with exact ground truth.
#     make results-long-scenes
# benchmarks/scenes/README.md describes the scenes, docs/reference/config.md all keys.
dataset: long-scenes
exports: [table.csv]

# The pose comes from MediaPipe.
follow: mediapipe
sequences:
  sparring:
    video: data/scenes/sparring/frames
    fps: 15
    truth: {file: data/scenes/sparring/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/sparring/flow
      occlusions: data/scenes/sparring/occlusions
      persons: data/scenes/sparring/persons
  chores:
    video: data/scenes/chores/frames
    fps: 10
    truth: {file: data/scenes/chores/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/chores/flow
      occlusions: data/scenes/chores/occlusions
      persons: data/scenes/chores/persons
  lunges:
    video: data/scenes/lunges/frames
    fps: 10
    truth: {file: data/scenes/lunges/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/lunges/flow
      occlusions: data/scenes/lunges/occlusions
      persons: data/scenes/lunges/persons
  whirl:
    video: data/scenes/whirl/frames
    fps: 30
    truth: {file: data/scenes/whirl/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/whirl/flow
      occlusions: data/scenes/whirl/occlusions
      persons: data/scenes/whirl/persons

# Every frame at its original resolution.
focal_length: 280 px
frames: {step: 1, max_side: null}
crop: null

methods:
  - {name: "the paper's method, fast mode", algorithm: paper, cycles: [1, 2]}
  - {name: "control: fast mode without training", algorithm: paper, finetuning: no-steps, compared_with: "the paper's method, fast mode, 2 cycles"}
