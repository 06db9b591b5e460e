"""Draw the page or the overlay of everybody in a video."""

from dataclasses import replace

from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.pose_file import read_video_poses
from flowpose.io.video.source import VideoSource
from flowpose.kinematics.scene import make_scene
from flowpose.viz.flow_panels import FlowPanels
from flowpose.viz.overlay import write_overlay
from flowpose.viz.page import draw_page
from jobs import job, keep_freed_memory, progress, read_settings

inputs, title = snakemake.input, snakemake.wildcards.sequence
keep_freed_memory()

with job(snakemake), open_flows(inputs.flow) as flows:
    header, fps = read_header(inputs.flow), read_settings(inputs.settings)["fps"]
    # The flow also has the frames without people.
    scene = replace(make_scene(read_video_poses(inputs.poses)), header=header)
    video = VideoSource(inputs.video, snakemake.threads, fps, progress(snakemake, "frame"))
    panels = FlowPanels(header, {"flow": flows})
    if snakemake.output[0].endswith(".html"):
        draw_page(*snakemake.output, scene, video, title=title, flows=panels)
    else:
        write_overlay(snakemake.output[0], video, scene, title=title, flows=panels)
