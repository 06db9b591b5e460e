# Human3.6M without a GPU: compares the fast mode of the paper's method, the guided method, and their controls.
# It needs the licensed files that docs/how-to/reproduce.md lists.
# `flowpose study h36m_fast` sets it up in the current folder. In a clone, run
#     snakemake --cores 4 results/table.csv --configfile config/h36m_fast.yaml
# Before this long run, use the target `check` in place of results/table.csv. That only scores the initial estimates, to
# test your files, and prints how much disk space the run will need.
# The frames are cropped and the training is shorter, so this is not the authors' protocol. For that, use h36m.yaml.
# A control is a method with one ingredient removed. docs/reference/config.md explains all keys.
dataset: h36m-fast

methods:
  - {name: Gaussian filter, algorithm: filter, estimator: metro}
  - {name: "the paper's method, fast mode", algorithm: paper, estimator: metro, flow: raft-int8, finetuning: long, cycles: [1, 2]}
  - {name: "control: fast mode without training", algorithm: paper, estimator: metro, flow: raft-int8, finetuning: no-steps, compared_with: "the paper's method, fast mode, 2 cycles"}
  - {name: the guided method, algorithm: guided, estimator: metro}
  # These two controls refine the pose without the flow, and so show what the flow contributes to the pose.
  - {name: "control: the paper's pose only, without flow", algorithm: paper, estimator: metro, flow: raft-int8, finetuning: none, refinement: paper-without-flow, compared_with: "the paper's method, fast mode, 1 cycle"}
  - {name: "control: the guided pose without flow", algorithm: guided, estimator: metro, crop_flow: none, refinement: guided-without-flow, compared_with: the guided method}
  # This control uses the pose only to locate the person, and so shows what the joints' motion contributes to the guided
  # method's flow.
  - {name: "control: the guided flow without pose motion", algorithm: guided, estimator: metro, crop_flow: raft-control, compared_with: the guided method}
  # This control only draws the pose's motion over the initial flow. It shows how low the flow's end-point error at the
  # joints can get without estimating the flow from the images again.
  - {name: "control: the guided pose, drawn over the flow", algorithm: drawn, estimator: metro, compared_with: the guided method}
  # The guided method with dense inverse search (DIS) in place of a flow network, and its control.
  - {name: the guided method with DIS, algorithm: guided, estimator: metro, flow: dis}
  - {name: "control: DIS without pose motion", algorithm: guided, estimator: metro, flow: dis, crop_flow: dis-control, compared_with: the guided method with DIS}

# The person covers only an eighth of the image. To save time, RAFT sees only a small crop, which follows the keypoints
# of the estimator `metro`.
crop: person
follow: metro
frames: {max_side: 352}

finetunings:
  long: {max_steps: 640, limb_width: 30 px}
flows:
  raft-control: {iterations: 6, precision: int8, use_pose_motion: false}
  dis-control: {model: dis, use_pose_motion: false}

# The videos, the labels and the estimates are in the same places as for h36m.yaml.
human36m:
  folder: data/h36m

metrics: [mpjpe_mm, pa_mpjpe_mm, epe_px]

downloads:
  metro: {gdrive: 1w4lOmWpRwNDm88B__YB3_w2pcatcFwu0}
  dcpose: {gdrive: 13Js77b5LjDC1YzEJh268jfZjGWeZkpM3}
