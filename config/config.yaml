# The demo: one man, two of four cameras, every 6th frame (10 Hz). config/README.md explains all keys.
dataset: demo

# RAFT in 8-bit integers, which is about twice as fast on a processor.
flows:
  quick-raft: {precision: int8}

# The rows of the table. MediaPipe takes the place of the paper's METRO and DCPose.
methods:
  - {name: Gaussian filter, algorithm: filter}
  - {name: "the paper's method, fast mode", algorithm: paper, flow: quick-raft, cycles: [1, 2]}
  # This control runs the same cycles without a step of training. It shows what the pose contributes to the flow.
  - {name: "control: fast mode without training", algorithm: paper, flow: quick-raft, finetuning: no-steps, compared_with: "the paper's method, fast mode, 2 cycles"}
  - {name: the guided method, algorithm: guided, flow: quick-raft}
  # These controls show what the flow contributes to the pose.
  - {name: "control: the paper's pose only, without flow", algorithm: paper, flow: quick-raft, finetuning: none, refinement: paper-without-flow, compared_with: "the paper's method, fast mode, 1 cycle"}
  - {name: "control: the guided pose without flow", algorithm: guided, flow: quick-raft, crop_flow: none, refinement: guided-without-flow, compared_with: the guided method}
  # This one only draws the pose's motion over the initial flow. That alone lowers the EPE at the joints.
  - {name: "control: the guided pose, drawn over the flow", algorithm: drawn, flow: quick-raft, compared_with: the guided method}

# Besides the table and its figure, a run makes a page for each sequence.
exports: [table.csv, page.html]

# The videos are downloaded when they are needed.
sequences:
  cam01:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam01.mp4
    crop: [20, 290, 1040, 1040]
    estimators: {mediapipe: {file: resources/demo/mediapipe.npz, camera: cam01}}
    truth: {file: resources/demo/multiview.npz, camera: cam01}
  cam04:
    video: resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam04.mp4
    crop: [48, 360, 1040, 1040]
    estimators: {mediapipe: {file: resources/demo/mediapipe.npz, camera: cam04}}
    truth: {file: resources/demo/multiview.npz, camera: cam04}

# The first 0.6 s, with the crop scaled to 320 px. The time grows with the number of frames and with their area.
frames: {first: 0, step: 6, count: 7, width: 320}
