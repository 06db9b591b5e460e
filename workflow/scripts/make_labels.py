"""Make the labels of Human3.6M from its original files."""

from jobs import job
from flowpose.datasets.h36m_raw import make_labels

with job(snakemake):
    raw = {name: path for name, path in snakemake.input.items() if name != "settings"}
    output, joints_2d = snakemake.output, snakemake.params.human36m["joints_2d"]
    make_labels(raw, output.labels_3d, output.labels_2d, joints_2d)
