"""Write the flow after the method in a format of other tools."""

from jobs import job, progress
from flowpose.exports.flow_formats import export_flow
from flowpose.storage.flow_file import open_flows
from flowpose.storage.frames_file import read_header

with job(snakemake), open_flows(snakemake.input.flow) as flows:
    header = read_header(snakemake.input.before)
    fields = (flows[t] for t in progress(snakemake, "pair")(range(len(flows))))
    export_flow(snakemake.output[0], fields, header, snakemake.params.options["format"])
