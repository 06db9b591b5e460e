"""Show the result of check_data, and fail if a sequence has bad files."""

from jobs import job
from flowpose.metrics.check_table import show_check

with job(snakemake):
    show_check(*snakemake.input)
