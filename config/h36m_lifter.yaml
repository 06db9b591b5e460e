# Our network on Human3.6M instead of METRO: trained on S1, S5, S6, S7 and S8, and evaluated on S9 and S11 with DCPose's
# 2D joints. Train it, then add this file to h36m.yaml:
#     python -m training.train_lifter --human36m data/h36m/data_3d_h36m.npz --output data/h36m/lifter.npz
#     snakemake --cores 2 --configfile config/h36m.yaml config/h36m_lifter.yaml
# The initial estimate of the table is the pose of the network that comes with flowpose.
dataset: h36m-lifter
frames: {jpeg: false}

estimators:
  dcpose:
    pose: {format: none}
    # If you have these files already, name their folder instead of the download.
    keypoints:
      format: dcpose
      file: "resources/downloads/dcpose/{subject}/result_{action}.{camera}.json"
      frames: {first: 1, step: 5}
flows:
  raft-int8: {weights: resources/downloads/raft-things/raft-things.pth}
refinements:
  own-lifter: {network: data/h36m/lifter.npz}

methods:
  - {algorithm: guided, estimator: dcpose, refinement: own-lifter}
