"""Write the flow after the method for the whole image of the video."""

from jobs import job, progress
from flowpose.exports.flow_formats import export_flow
from flowpose.flow.whole_image import extend_flow, show_whole_image
from flowpose.storage.flow_file import open_flows
from flowpose.storage.frames_file import read_header
from flowpose.video.frame_extraction import FrameExtraction

inputs = snakemake.input

with job(snakemake), open_flows(inputs.flow) as flows:
    header = read_header(inputs.before)
    whole = show_whole_image(header)
    images = FrameExtraction(
        inputs.video, whole, snakemake.params.settings["fps"], progress=progress(snakemake, "frame")
    )
    extended = extend_flow(flows, header, images)
    export_flow(snakemake.output[0], extended, whole, snakemake.params.options["format"])
