# Human3.6M without a GPU: the paper's fast mode, the guided method, and their controls. docs/reproduce.md lists the licensed files.
#     snakemake --cores 4 results/table.csv --configfile config/h36m_fast.yaml
# With the target `check`, it only scores the initial estimates and states the disk.
# This is not the authors' protocol; h36m.yaml is.
dataset: h36m-fast

methods:
  - {name: Gaussian filter, algorithm: filter, estimator: metro}
  - {name: "the paper's method, fast mode", algorithm: paper, estimator: metro, flow: raft-int8, finetuning: long, cycles: [1, 2]}
  - {name: "control: fast mode without training", algorithm: paper, estimator: metro, flow: raft-int8, finetuning: no-steps, compared_with: "the paper's method, fast mode, 2 cycles"}
  - {name: the guided method, algorithm: guided, estimator: metro}
  # These controls show what the flow contributes to the pose.
  - {name: "control: the paper's pose only, without flow", algorithm: paper, estimator: metro, flow: raft-int8, finetuning: none, refinement: paper-without-flow, compared_with: "the paper's method, fast mode, 1 cycle"}
  - {name: "control: the guided pose without flow", algorithm: guided, estimator: metro, crop_flow: none, refinement: guided-without-flow, compared_with: the guided method}
  # This one shows what the pose contributes to the guided flow.
  - {name: "control: the guided flow without pose motion", algorithm: guided, estimator: metro, crop_flow: raft-control, compared_with: the guided method}
  # This one shows how low the EPE at the joints gets without a look at the images.
  - {name: "control: the guided pose, drawn over the flow", algorithm: drawn, estimator: metro, compared_with: the guided method}
  # The guided method without a flow network, and its control.
  - {name: the guided method with DIS, algorithm: guided, estimator: metro, flow: dis}
  - {name: "control: DIS without pose motion", algorithm: guided, estimator: metro, flow: dis, crop_flow: dis-control, compared_with: the guided method with DIS}

# The person covers only an eighth of the video, so RAFT sees a crop that follows them.
crop: person
follow: metro
frames: {max_side: 352}

finetunings:
  long: {max_steps: 640, limb_width: 30 px}
flows:
  raft-control: {iterations: 6, precision: int8, use_pose_motion: false}
  dis-control: {model: dis, use_pose_motion: false}

# The files are the same as in h36m.yaml.
human36m:
  folder: data/h36m

metrics: [mpjpe_mm, pa_mpjpe_mm, epe_px]

downloads:
  metro: {gdrive: 1w4lOmWpRwNDm88B__YB3_w2pcatcFwu0}
  dcpose: {gdrive: 13Js77b5LjDC1YzEJh268jfZjGWeZkpM3}
