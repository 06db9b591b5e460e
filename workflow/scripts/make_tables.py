"""Write the tables of a data set."""

from jobs import job
from flowpose.metrics.dataset_tables import TableContents, make_tables

with job(snakemake):
    inputs, contents = snakemake.input, TableContents(**snakemake.params.contents)
    make_tables(contents, inputs.poses, inputs.flows, list(snakemake.output), inputs.controls)
