"""Write the flow after the method in a format of other tools, for the crop or the whole image."""

from flowpose.exports.flow_formats import export_flow
from flowpose.flow.adaptation.whole_image import extend_flow, open_person_flows, show_whole_image
from flowpose.video.frame_extraction import FrameExtraction
from jobs import job, progress, read_settings

inputs, bar = snakemake.input, progress(snakemake, "frame")

with job(snakemake), open_person_flows(inputs.before, inputs.after, inputs.flows) as people:
    if snakemake.wildcards.extent == "whole_flow" or snakemake.wildcards.scene:
        header = show_whole_image([person.header for person in people])
        fps = read_settings(inputs.estimator)["fps"]
        images = FrameExtraction(inputs.video, header, fps, progress=bar)
        fields = extend_flow(people, header, images)
    else:
        header, (flows,) = people[0].header, people[0].versions
        fields = (flows[t] for t in bar(range(len(flows))))
    export_flow(snakemake.output[0], fields, header, snakemake.wildcards.format)
