# Measures the effect of each part of the guided refinement; for the paper's method, see ablation_paper.yaml.
# Add this file to the config of your videos:
#     snakemake --cores 2 results/table.csv --configfile mine.yaml config/ablation.yaml
# These rows start from MediaPipe. To use another estimator, add `estimator` to each.
refinements:
  no-flow-term: {follow_flow: false}
  no-network: {network: false}
  no-repair: {repair: false}

methods:
  - {algorithm: filter, refinement: [gaussian, savitzky-golay]}
  - {algorithm: guided, flow: dis}
  # To save time, these rows keep the initial flow.
  - name: ablation
    algorithm: guided
    flow: dis
    crop_flow: none
    refinement: [guided-without-flow, no-flow-term, no-network, no-repair]
    compared_with: guided
