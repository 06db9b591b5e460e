# The guided flow on people who are as large as those of Human3.6M: four rendered scenes with exact ground truth.
#     make scenes table CONFIG=benchmarks/configs/large_scenes.yaml
# benchmarks/scenes/README.md describes the scenes, config/README.md all keys.
dataset: large-scenes

methods:
  - {algorithm: guided}
  - {name: large crops, algorithm: guided, flow: dis, crop_flow: dis-large}
  # This control has the same crops and the same fusion, but not the pose's motion.
  - {name: without pose motion, algorithm: guided, crop_flow: raft-control, compared_with: guided}
  # The guided method without a flow network, and its control.
  - {name: guided with DIS, algorithm: guided, flow: dis}
  - {name: DIS without pose motion, algorithm: guided, flow: dis, crop_flow: dis-control, compared_with: guided with DIS}
flows:
  raft-control: {iterations: 6, precision: int8, use_pose_motion: false}
  dis-control: {model: dis, use_pose_motion: false}
  dis-large: {model: dis, crop_area_px: 500000}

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
