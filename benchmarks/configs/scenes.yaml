# Errors of the flow at every pixel, and of the pose: ten rendered scenes with exact ground truth.
#     make scenes
#     snakemake --cores 2 --configfile benchmarks/configs/scenes.yaml
# benchmarks/scenes/README.md describes the scenes, docs/reference/config.md all keys.
dataset: scenes
exports: [table.csv]

# The paper's row takes most of the time.
methods:
  - {name: "the paper's method, fast mode", algorithm: paper, flow: raft-int8}
  - {name: "control: fast mode without training", algorithm: paper, flow: raft-int8, finetuning: no-steps, compared_with: "the paper's method, fast mode"}
  - {algorithm: guided}
  # This control has the same crops and the same fusion, but not the pose's motion.
  - {name: without pose motion, algorithm: guided, crop_flow: raft-control, compared_with: guided}
  # The guided method without a flow network, and its control.
  - {name: guided with DIS, algorithm: guided, flow: dis}
  - {name: DIS without pose motion, algorithm: guided, flow: dis, crop_flow: dis-control, compared_with: guided with DIS}
flows:
  raft-control: {iterations: 6, precision: int8, use_pose_motion: false}
  dis-control: {model: dis, use_pose_motion: false}

# The pose comes from MediaPipe.
follow: mediapipe
sequences:
  walk:
    video: data/scenes/walk/frames
    truth: {file: data/scenes/walk/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/walk/flow
      occlusions: data/scenes/walk/occlusions
      persons: data/scenes/walk/persons
  run:
    video: data/scenes/run/frames
    truth: {file: data/scenes/run/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/run/flow
      occlusions: data/scenes/run/occlusions
      persons: data/scenes/run/persons
  squat:
    video: data/scenes/squat/frames
    truth: {file: data/scenes/squat/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/squat/flow
      occlusions: data/scenes/squat/occlusions
      persons: data/scenes/squat/persons
  jump:
    video: data/scenes/jump/frames
    truth: {file: data/scenes/jump/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/jump/flow
      occlusions: data/scenes/jump/occlusions
      persons: data/scenes/jump/persons
  kick:
    video: data/scenes/kick/frames
    truth: {file: data/scenes/kick/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/kick/flow
      occlusions: data/scenes/kick/occlusions
      persons: data/scenes/kick/persons
  boxing:
    video: data/scenes/boxing/frames
    truth: {file: data/scenes/boxing/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/boxing/flow
      occlusions: data/scenes/boxing/occlusions
      persons: data/scenes/boxing/persons
  dance:
    video: data/scenes/dance/frames
    truth: {file: data/scenes/dance/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/dance/flow
      occlusions: data/scenes/dance/occlusions
      persons: data/scenes/dance/persons
  wave:
    video: data/scenes/wave/frames
    truth: {file: data/scenes/wave/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/wave/flow
      occlusions: data/scenes/wave/occlusions
      persons: data/scenes/wave/persons
  jacks:
    video: data/scenes/jacks/frames
    fps: 15
    truth: {file: data/scenes/jacks/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/jacks/flow
      occlusions: data/scenes/jacks/occlusions
      persons: data/scenes/jacks/persons
  turn:
    video: data/scenes/turn/frames
    fps: 10
    truth: {file: data/scenes/turn/joints.npz, camera: camera}
    true_flow:
      folder: data/scenes/turn/flow
      occlusions: data/scenes/turn/occlusions
      persons: data/scenes/turn/persons

# Every frame at its original resolution.
fps: 30
focal_length: 560 px
frames: {step: 1, max_side: null}
crop: null
