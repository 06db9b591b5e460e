# Our network on Human3.6M instead of METRO: trained on S1, S5, S6, S7 and S8, and evaluated on S9 and S11 with DCPose's
# 2D joints. Train it, then add this file to h36m.yaml:
#     python training/train_lifter.py --human36m data/h36m/data_3d_h36m.npz --output data/h36m/lifter.npz
#     snakemake --cores 2 --configfile config/h36m.yaml config/h36m_lifter.yaml
# Cycle 1 of the table is the result. Cycle 0 is the pose of the network that comes with flowpose.
dataset: h36m-lifter
mode: ours
finetuning: null
frames: {jpeg: false}
published: {mpjpe_mm: null, epe_px: null}
estimates: {pose: {format: none}}
pose: {network: data/h36m/lifter.npz}
