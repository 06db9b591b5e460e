"""Write the flow after the method in a format of other tools, for the crop or the whole image."""

from flowpose.exports.flow_formats import export_flow
from flowpose.flow.adaptation.whole_image import extend_flow, show_whole_image
from flowpose.storage.flow_file import open_flows
from flowpose.storage.frames_file import read_header
from flowpose.video.frame_extraction import FrameExtraction
from jobs import job, progress, read_settings

inputs, bar = snakemake.input, progress(snakemake, "frame")

with job(snakemake), open_flows(inputs.flow) as flows:
    header = read_header(inputs.frames)
    if snakemake.wildcards.extent == "whole_flow":
        whole, fps = show_whole_image(header), read_settings(inputs.settings)["fps"]
        images = FrameExtraction(inputs.video, whole, fps, progress=bar)
        fields, header = extend_flow(flows, header, images), whole
    else:
        fields = (flows[t] for t in bar(range(len(flows))))
    export_flow(snakemake.output[0], fields, header, snakemake.wildcards.format)
