# Both methods and their controls on real clips of JHMDB, whose 2D joints are labelled by hand. It needs no GPU.
#     make jhmdb
# That command first extracts the clips to data/wild, from clones that it tells you how to get. It then runs:
#     snakemake --cores 4 results/table.csv --configfile config/jhmdb.yaml
# docs/explanations/benchmarks.md has the result. docs/reference/config.md explains all keys.
dataset: jhmdb

# The 34 clips of the development half that show the whole body.
sequences: data/wild/JHMDB-study/development.tsv
truth: {format: npz, file: "data/wild/JHMDB-study/{sequence}.npz"}

# The methods need a pose, and MediaPipe's detector finds nobody in these clips.
exclude: [jump-4, jump-5, jump-7, pick-2, pick-3, pick-6]
note: >-
  Six of the 34 clips are left out, because the tracker finds nobody in them.
  Some clips were cut from the same video, which the confidence intervals ignore.

# The paper's rate of 10 Hz, and a crop around the person that is not scaled down. A clip has one shot.
fps: 30
frames: {step: 3, max_side: null}
cuts: []

# All settings are the defaults. None of the paper's method was chosen on these clips.
methods:
  - {name: "the paper's method, fast mode", algorithm: paper, flow: raft-int8, cycles: [1, 2]}
  - {name: "control: fast mode without training", algorithm: paper, flow: raft-int8, finetuning: no-steps}
  - {name: Gaussian filter, algorithm: filter}
  - {name: "control: the guided pose, drawn over the flow", algorithm: drawn}
  - {name: the guided method, algorithm: guided}

metrics: [epe_px, error_2d_px]
exports: [table.csv]
