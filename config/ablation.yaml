# An ablation of the guided method: measures how much each ingredient of its pose refinement contributes.
# This file names no videos, so give it after the config of your own videos, whose methods it replaces:
#     snakemake --cores 2 results/table.csv --configfile mine.yaml config/ablation.yaml
# All rows start from MediaPipe's poses. To start from another estimator, add the key `estimator` to each method. For
# the paper's method, see ablation_paper.yaml.

# Each of these presets switches off one ingredient: the term that makes the joints follow the flow, the 2D-to-3D
# lifting network, or the repair of left/right swaps, lost limbs and outliers.
refinements:
  no-flow-term: {follow_flow: false}
  no-network: {network: false}
  no-repair: {repair: false}

methods:
  - {algorithm: filter, refinement: [gaussian, savitzky-golay]}
  - {algorithm: guided, flow: dis}
  # This entry gives one row for each refinement, and each row is compared with the full method above. The built-in
  # `guided-without-flow` switches off both the flow's term and the repairs. Only the pose is of interest here, so
  # `crop_flow: none` saves the time of improving the flow.
  - name: ablation
    algorithm: guided
    flow: dis
    crop_flow: none
    refinement: [guided-without-flow, no-flow-term, no-network, no-repair]
    compared_with: guided
