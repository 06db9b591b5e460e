# Human3.6M without METRO: flowpose's lifting network computes the 3D poses from DCPose's 2D keypoints.
# The first command trains that network on the subjects S1, S5, S6, S7 and S8. The second evaluates it on S9 and S11:
#     python -m training.train_lifter --human36m data/h36m/data_3d_h36m.npz --output data/h36m/lifter.npz
#     snakemake --cores 2 --configfile config/h36m.yaml config/h36m_lifter.yaml
# Only the row of the guided method uses your newly trained weights. The row "initial estimate" is lifted with the
# weights that come with flowpose.
dataset: h36m-lifter
frames: {jpeg: false}

estimators:
  dcpose:
    pose: {format: none}
    # These are the keypoints that the paper's authors have published, and they are downloaded when needed. If you have
    # them already, write your own folder in place of resources/downloads/dcpose.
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
