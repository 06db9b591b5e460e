"""Rule flow_export: the flow after the method in a format of other tools."""

from jobs import job, progress
from flowpose.io.exports.flow_formats import write_flow_folder
from flowpose.io.flow_file import open_flows
from flowpose.io.frames_file import read_header

with job(snakemake), open_flows(snakemake.input.flow) as flows:
    write_flow_folder(
        snakemake.output[0],
        flows,
        read_header(snakemake.input.pose),
        snakemake.wildcards.format,
        progress=progress(snakemake, "pair"),
    )
