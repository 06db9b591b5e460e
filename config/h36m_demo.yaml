# All five stages of h36m.yaml on a miniature of Human3.6M, without a licence: `make h36m-demo`.
# That command builds the miniature in the folder h36m-demo, and runs there with this file added to h36m.yaml.
dataset: h36m-demo
note: >-
  This is a miniature of Human3.6M, made from the demo's footage. Its estimates are stand-ins from MediaPipe,
  and not METRO's or DCPose's. The errors only show that all stages run.

# Stage 2 makes VideoPose3D's label files from the original ones.
human36m:
  raw: {S9: data/h36m/S9, S11: data/h36m/S11}
# Stage 3 fetches the estimates from local folders, in place of the authors' folders on Google Drive.
downloads:
  metro: {gdrive: null, folder: stand-ins/metro_estimates_h36m}
  dcpose: {gdrive: null, folder: stand-ins/dcpose_estimates_h36m}

# Small frames and one epoch let a CPU finish in minutes. RAFT has the weights that the demo has downloaded.
frames: {width: 160}
finetunings:
  exact: {epochs: 1}
flows:
  raft-exact: {weights: ../resources/downloads/raft-sintel/raft-sintel.pth}
