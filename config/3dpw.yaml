# Compares the paper's method and the guided method on the test set of 3DPW. Unzip the data set in data/3dpw.
# `flowpose study 3dpw` sets it up in the current folder. In a clone, run
#     snakemake --cores 2 results/table.csv --configfile config/3dpw.yaml
# No GPU is needed. This config has run only on synthetic files, and never on the real 3DPW. Its errors are measured at
# the joints of the body model SMPL. Published tables use other joints, so the numbers cannot be compared.
# docs/explanations/benchmarks.md says more about this experiment, and docs/reference/config.md explains all keys.
dataset: 3dpw

# As in your own videos, MediaPipe finds the people. A crop of up to 320 px follows the person through every image.
threedpw:
  folder: data/3dpw
  split: test

# The finetuning may take as many steps as in h36m_fast.yaml.
finetunings:
  long: {max_steps: 640}
# Each method is a row of the table. MediaPipe provides the initial poses and keypoints, in place of the paper's METRO
# and DCPose. The control runs the paper's cycles without a training step, and so shows what the training contributes.
# The guided method uses the fast dense inverse search (DIS) for the initial flow, and RAFT only on zoomed crops of the
# person.
methods:
  - {algorithm: filter}
  - {name: "the paper's method, fast mode", algorithm: paper, flow: raft-int8, finetuning: long, cycles: [1, 2]}
  - {name: "control: fast mode without training", algorithm: paper, flow: raft-int8, finetuning: no-steps, compared_with: "the paper's method, fast mode, 2 cycles"}
  - {algorithm: guided, flow: dis, crop_flow: raft-int8, refinement: guided-sparse}
