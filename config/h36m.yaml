# The paper's experiment: Human3.6M, S9 and S11, camera 60457274. docs/reproduce.md lists the licensed files that it needs.
#     snakemake --cores 2 results/table.csv --configfile config/h36m.yaml
# With the target `check`, it only scores the initial estimates and states the disk.
# config/README.md explains all keys.
# It needs a GPU. h36m_fast.yaml runs both methods without one, and `make h36m-demo` runs this config on a miniature.
dataset: h36m

methods:
  - {name: Gaussian filter, algorithm: filter, estimator: metro}
  # All of RAFT is finetuned, for 8 epochs in each cycle. The pose is refined with the paper's energy.
  - {name: "the paper's method, exact mode", algorithm: paper, estimator: metro, flow: raft-exact, finetuning: exact, cycles: [1, 2]}
  # The recipe also adapts BatchNorm's statistics to the video. This control does only that, and so ignores the pose.
  - {name: "control: exact mode without training", algorithm: paper, estimator: metro, flow: raft-exact, finetuning: exact-no-steps, cycles: 1, compared_with: "the paper's method, exact mode, 1 cycle"}

flows:
  raft-exact:
    weights: resources/downloads/raft-things/raft-things.pth
    # The authors' GPU computes in float16. TF32 rounds as finely, and its gradients do not underflow. A CPU uses float32.
    precision: tf32
finetunings:
  exact: {limb_width: 30 px}
# The authors' code saves the frames as JPEG.
frames: {jpeg: true}

human36m:
  folder: data/h36m
  # The labels are data/h36m/data_3d_h36m.npz and data_2d_h36m_gt.npz. `labels_3d` and `labels_2d` name other files.

# The estimator `metro` reads METRO's and DCPose's files in metro_estimates_h36m/ and dcpose_estimates_h36m/. If one of
# these folders does not exist, the authors' files are downloaded instead. To start from your own poses, pick for example
# estimators:
#   mine: {pose: {format: npz, file: "my_poses/{subject}/{action}.{camera}.npz"}}

# The main metrics of the tables. The last is the EPE of the authors' code.
metrics: [mpjpe_mm, pa_mpjpe_mm, epe_px, epe_reference]

downloads:
  raft-things:
    file: raft-things.pth
    sha256: fcfa4125d6418f4de95d84aec20a3c5f4e205101715a79f193243c186ac9a7e1
    url: https://dl.dropboxusercontent.com/s/4j4z58wuv8o0mfz/models.zip
  # The estimates of the paper's authors.
  metro: {gdrive: 1w4lOmWpRwNDm88B__YB3_w2pcatcFwu0}
  dcpose: {gdrive: 13Js77b5LjDC1YzEJh268jfZjGWeZkpM3}
