"""Write the flow of the whole image in a format of other tools."""

from flowpose.exports.flow_formats import export_flow
from flowpose.guided.adaptation.candidates import resize_flow
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.frames_file import read_header
from jobs import job, progress, read_settings

inputs = snakemake.input

with job(snakemake), open_flows(inputs.flow) as flows:
    header = read_header(inputs.flow).scale_to(read_settings(inputs.settings)["max_side"])
    pairs = progress(snakemake, "pair")(range(len(flows)))
    resized = (resize_flow(flows[t], header.crop.size[::-1]) for t in pairs)
    export_flow(snakemake.output[0], resized, header, snakemake.wildcards.format)
