# Both methods on the test set of 3DPW. Unzip the dataset in data/3dpw, then
#     snakemake --cores 2 results/table.csv --configfile config/3dpw.yaml
# The errors are those of SMPL's joints, which published tables do not use. No real file of 3DPW has been tried.
# docs/benchmarks.md explains both, and config/README.md all keys.
dataset: 3dpw
# As for your own videos: MediaPipe finds the people, and the frames follow the person.
crop: person
frames: {first: 0, rate: 30, max_side: 320}

threedpw:
  folder: data/3dpw
  split: test

# Every image.
fps: 30
# The length of the finetuning is that of h36m_fast.yaml.
finetunings:
  long: {max_steps: 640}
# RAFT estimates the flow on the person. This needs no GPU. MediaPipe takes the place of the paper's METRO and DCPose.
methods:
  - {algorithm: filter}
  - {name: "the paper's method, fast mode", algorithm: paper, flow: raft-int8, finetuning: long, cycles: [1, 2]}
  - {name: "control: fast mode without training", algorithm: paper, flow: raft-int8, finetuning: no-steps, compared_with: "the paper's method, fast mode, 2 cycles"}
  - {algorithm: guided, flow: dis, crop_flow: raft-int8, refinement: guided-sparse}
