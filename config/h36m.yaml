# The paper's experiment: its method on the subjects S9 and S11 of Human3.6M, seen by the camera 60457274.
# It needs a GPU, and the licensed files that docs/how-to/reproduce.md lists. It has not yet run on those files, or on a GPU.
# `flowpose study h36m` sets it up in the current folder. In a clone, run
#     snakemake --cores 2 results/table.csv --configfile config/h36m.yaml
# Before this long run, use the target `check` in place of results/table.csv. That only scores the initial estimates, to
# test your files, and prints how much disk space the run will need.
# Without a GPU, use h36m_fast.yaml. Without the licensed files, `make h36m-demo` runs this config on a miniature.
# docs/reference/config.md explains all keys.
dataset: h36m

methods:
  - {name: Gaussian filter, algorithm: filter, estimator: metro}
  # The authors' recipe: each cycle finetunes all of RAFT for 8 epochs, and the pose is refined with the paper's energy.
  # `cycles: [1, 2]` gives one row of the table after each cycle.
  - {name: "the paper's method, exact mode", algorithm: paper, estimator: metro, flow: raft-exact, finetuning: exact, cycles: [1, 2]}
  # Besides training the weights, the recipe adapts the statistics of RAFT's BatchNorm layers to the video, which
  # changes the flow without any help from the pose. This control does only that. Its difference from the first cycle
  # therefore shows what the network has learnt from the pose.
  - {name: "control: exact mode without training", algorithm: paper, estimator: metro, flow: raft-exact, finetuning: exact-no-steps, cycles: 1, compared_with: "the paper's method, exact mode, 1 cycle"}

flows:
  raft-exact:
    # If this download fails, write C_T_V1, which torchvision publishes as a port of this checkpoint.
    weights: resources/downloads/raft-things/raft-things.pth
    # The authors compute in float16 on their GPU. TF32 rounds just as finely, but its gradients do not underflow. On a
    # CPU, this setting means float32.
    precision: tf32
finetunings:
  exact: {limb_width: 30 px}
# The authors' code saves the extracted frames as JPEG, so the frames get the same compression here.
frames: {jpeg: true}
# The authors take METRO's poses as they are, also the impossible ones. So does the filter, then.
interpolate_bad_poses: false
# The flows are nearly all of the disk space. This rounding makes them 50 times smaller than float32, and hardly changes
# an error (docs/reference/results.md). `0` keeps float32, as the authors do.
flow_step_px: 1/16

human36m:
  folder: data/h36m
  # The labels are expected in data/h36m/data_3d_h36m.npz and data/h36m/data_2d_h36m_gt.npz. If yours are elsewhere, set
  # `labels_3d` and `labels_2d` here.

# The built-in estimator `metro` reads METRO's 3D poses from the folder metro_estimates_h36m, and DCPose's 2D keypoints
# from dcpose_estimates_h36m. If a folder does not exist, the authors' files are downloaded instead. To start from your
# own poses, define an estimator like this one, and write `estimator: mine` in the methods above:
# estimators:
#   mine: {pose: {format: npz, file: "my_poses/{subject}/{action}.{camera}.npz"}}

# The columns of the tables. `epe_px` is the flow's end-point error at the joints. The two that end in `_reference` are
# the errors as the authors' code computes them. docs/reference/results.md defines all of them.
metrics: [mpjpe_mm, pa_mpjpe_mm, epe_px, mpjpe_reference, epe_reference]

downloads:
  raft-things:
    file: raft-things.pth
    sha256: fcfa4125d6418f4de95d84aec20a3c5f4e205101715a79f193243c186ac9a7e1
    url: https://dl.dropboxusercontent.com/s/4j4z58wuv8o0mfz/models.zip
  # METRO's poses and DCPose's keypoints, as the paper's authors have published them on Google Drive.
  metro: {gdrive: 1w4lOmWpRwNDm88B__YB3_w2pcatcFwu0}
  dcpose: {gdrive: 13Js77b5LjDC1YzEJh268jfZjGWeZkpM3}
