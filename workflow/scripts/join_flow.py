"""Join the flows of all windows of a long video."""

from jobs import job
from flowpose.storage.flow_file import join_flow

with job(snakemake) as provenance:
    join_flow(snakemake.output[0], snakemake.input.windows, provenance)
