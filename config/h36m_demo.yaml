# Runs all five stages of the paper's experiment on a miniature of Human3.6M, which needs no licence and no GPU:
#     make h36m-demo
# That command builds the miniature from the demo's footage in the folder h36m-demo. It then runs Snakemake in that
# folder with h36m.yaml, followed by this file, which has only the keys that differ.
dataset: h36m-demo
note: >-
  This is a miniature of Human3.6M, made from the demo's footage. Its estimates are stand-ins from MediaPipe,
  and not METRO's or DCPose's. The errors only show that all stages run. The flow ends worse than RAFT's because the
  exact mode adapts the statistics of RAFT's BatchNorm layers to these few, tiny frames. The control does only that,
  and its flow is the worst. The training itself lowers the error.

# Stage 2 converts the labels from the original format of Human3.6M to VideoPose3D's npz files. `raw` names the folder
# of each subject's original labels.
human36m:
  raw: {S9: data/h36m/S9, S11: data/h36m/S11}
# Stage 3 fetches the initial estimates. Here it copies stand-ins from local folders, and `gdrive: null` removes the
# authors' folders on Google Drive, which h36m.yaml names.
downloads:
  metro: {gdrive: null, folder: stand-ins/metro_estimates_h36m}
  dcpose: {gdrive: null, folder: stand-ins/dcpose_estimates_h36m}

# Small frames and a single epoch let a CPU finish in minutes. RAFT uses the same weights as in the demo, which saves a
# further download.
frames: {width: 160}
finetunings:
  exact: {epochs: 1}
flows:
  raft-exact: {weights: ../resources/downloads/raft-sintel/raft-sintel.pth}
