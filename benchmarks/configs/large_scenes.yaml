# The guided flow on people who are as large as those of Human3.6M: four rendered scenes with exact ground truth.
#     make results-large-scenes
# benchmarks/scenes/README.md describes the scenes, config/README.md all keys.
dataset: large-scenes

# The controls run RAFT on the same zoomed crops, without the pose's motion.
methods:
  - {algorithm: guided}
  - {name: zoom alone, algorithm: guided, crop_flow: zoom-alone, compared_with: guided}
  - {name: large crops, algorithm: guided, crop_flow: large}
  - {name: large zoom alone, algorithm: guided, crop_flow: large-zoom-alone, compared_with: large crops}
flows:
  zoom-alone: {iterations: 6, precision: int8, use_pose_motion: false}
  large: &large {iterations: 6, precision: int8, crop_area_px: 500000}
  large-zoom-alone: {<<: *large, use_pose_motion: false}

# The pose comes from MediaPipe.
follow: mediapipe
sequences:
  walk-large:
    video: data/scenes/walk-large/frames
    truth: {file: data/scenes/walk-large/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/walk-large/flow
      occlusions: data/scenes/walk-large/occlusions
      persons: data/scenes/walk-large/persons
  jump-large:
    video: data/scenes/jump-large/frames
    truth: {file: data/scenes/jump-large/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/jump-large/flow
      occlusions: data/scenes/jump-large/occlusions
      persons: data/scenes/jump-large/persons
  kick-large:
    video: data/scenes/kick-large/frames
    truth: {file: data/scenes/kick-large/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/kick-large/flow
      occlusions: data/scenes/kick-large/occlusions
      persons: data/scenes/kick-large/persons
  boxing-large:
    video: data/scenes/boxing-large/frames
    truth: {file: data/scenes/boxing-large/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/boxing-large/flow
      occlusions: data/scenes/boxing-large/occlusions
      persons: data/scenes/boxing-large/persons

# Every frame at its original resolution.
fps: 30
focal_length: 1120 px
frames: {first: 0, step: 1}
