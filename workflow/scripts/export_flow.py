"""Rule flow_export: the flow after the method in a format of other tools."""

from jobs import job, progress
from flowpose.exports.flow_formats import write_flow_folder
from flowpose.flow.field_file import open_flows
from flowpose.video.frames_file import read_header

with job(snakemake), open_flows(snakemake.input.flow) as flows:
    write_flow_folder(
        snakemake.output[0],
        flows,
        read_header(snakemake.input.pose),
        snakemake.wildcards.format,
        progress=progress(snakemake, "pair"),
    )
