# flowpose's own method on Human3.6M, with the paper's estimates and weights. Add this file to h36m.yaml:
#     snakemake --cores 2 results/table.csv --configfile config/h36m.yaml config/h36m_ours.yaml
# It needs no GPU (docs/benchmarks.md). `make h36m` runs both methods, and puts them into one table.
dataset: h36m-ours
frames: {jpeg: false}

flows:
  raft-int8: {weights: resources/downloads/raft-things/raft-things.pth}

methods:
  - {algorithm: filter, estimator: metro}
  - {algorithm: ours, estimator: metro}
