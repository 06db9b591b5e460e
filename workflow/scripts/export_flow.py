"""Write the flow after the method in a format of other tools."""

from jobs import job, progress
from flowpose.io.exports.flow_formats import export_flow
from flowpose.io.flow_file import open_flows
from flowpose.io.frames_file import read_header

with job(snakemake), open_flows(snakemake.input.flow) as flows:
    export_flow(
        snakemake.output[0],
        flows,
        read_header(snakemake.input.estimate),
        snakemake.wildcards.format,
        progress=progress(snakemake, "pair"),
    )
