"""Make the labels of Human3.6M from its original files."""

from jobs import job
from flowpose.datasets.h36m_raw import make_labels

with job(snakemake):
    raw, output = dict(snakemake.input.items()), snakemake.output
    make_labels(raw, output.labels_3d, output.labels_2d, snakemake.params.joints_2d)
