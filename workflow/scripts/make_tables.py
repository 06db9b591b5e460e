"""Write the tables of a data set."""

from jobs import job
from flowpose.metrics.dataset_tables import TableContents, copy_tables, make_tables

with job(snakemake):
    inputs, output = snakemake.input, snakemake.output
    tables = [path for path in output if path not in output.copies]
    make_tables(TableContents(**snakemake.params.contents), inputs.poses, inputs.flows, tables)
    copy_tables([output.csv, output.md], output.copies)
