"""Snakemake script: export a video's final optical flow as Middlebury, KITTI or denseflow files."""

from running.job import job, progress

from flowpose.exports.flow_formats import export_flow
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.frames_file import read_header
from running.export_folders import write_list

with job(snakemake), open_flows(snakemake.input.flow) as flows:
    fields = (flows[t] for t in progress(snakemake, "pair")(range(len(flows))))
    header = read_header(snakemake.input.before)
    export_flow(
        snakemake.output[0], fields, header, snakemake.wildcards.format, doubts=flows.doubts
    )
    write_list(snakemake.output[0])
