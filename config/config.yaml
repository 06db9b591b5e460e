# The demo, which `make table` and `flowpose study --demo` run: it compares the methods on 0.6 s of one man, filmed by two cameras.
# docs/tutorials/demo.md walks through its results, and docs/reference/config.md explains all keys.

# The results go to results/demo.
dataset: demo

# A preset, that is, a named group of settings that the methods below select with `flow: quick-raft`. It runs the flow
# network RAFT in 8-bit integers, which is about twice as fast on a CPU.
flows:
  quick-raft: {precision: int8}

# Each method is a row of the table, and `cycles: [1, 2]` gives two rows. All start from MediaPipe's poses and
# keypoints, which take the place of the paper's METRO and DCPose. A control is a method with one ingredient removed,
# and `compared_with` names the row from which its difference is reported.
methods:
  - {name: Gaussian filter, algorithm: filter}
  - {name: "the paper's method, fast mode", algorithm: paper, flow: quick-raft, cycles: [1, 2]}
  # This control runs the same cycles without a training step. Its difference from the paper's method shows what the
  # flow network has learnt from the pose.
  - {name: "control: fast mode without training", algorithm: paper, flow: quick-raft, finetuning: no-steps, compared_with: "the paper's method, fast mode, 2 cycles"}
  - {name: the guided method, algorithm: guided, flow: quick-raft}
  # These two controls refine the pose without the flow, and so show what the flow contributes to the pose.
  - {name: "control: the paper's pose only, without flow", algorithm: paper, flow: quick-raft, finetuning: none, refinement: paper-without-flow, compared_with: "the paper's method, fast mode, 1 cycle"}
  - {name: "control: the guided pose without flow", algorithm: guided, flow: quick-raft, crop_flow: none, refinement: guided-without-flow, compared_with: the guided method}
  # This control only draws the pose's motion over the initial flow. That alone lowers the flow's end-point error (EPE)
  # at the joints, so a low value of this metric does not prove a good flow.
  - {name: "control: the guided pose, drawn over the flow", algorithm: drawn, flow: quick-raft, compared_with: the guided method}

# The files to make if Snakemake is given no target: the table with its figures, and a web page for each video.
exports: [table.csv, page.html]

# A sequence is one person in one video. The videos are downloaded when they are first needed. `crop` is the region to
# process, as x, y, width and height in pixels. MediaPipe's estimates were computed beforehand, and are read from a
# file. The ground truth was triangulated from four cameras: see resources/demo/README.md.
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

# Process seven frames of each video: every 6th frame (10 Hz) of the first 0.6 s, with the crop scaled to a width of
# 320 px. The run time grows with the number of frames and with their area.
frames: {first: 0, step: 6, count: 7, width: 320}
