# Our method on Human3.6M with its four cameras as views. It needs the files of docs/benchmarks.md.
#     snakemake --cores 2 results/table.csv --configfile config/h36m_views.yaml
# It needs no GPU. docs/views.md explains it, and config/README.md all keys.
dataset: h36m-views

human36m:
  # The first camera is that of the paper, so the table has the same frames and axes as the others.
  cameras: ["60457274", "54138969", "55011271", "58860488"]
  as_views: true

# The paper uses METRO and DCPose for one camera, so MediaPipe estimates the poses of all four.
estimates: {pose: null, keypoints: null}

# The views share their sparse flow. The table also scores a dense flow, for which the fastest model is enough.
pose: {flow: sparse}
flow: {model: dis, adaptation: none}
