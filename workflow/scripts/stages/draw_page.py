"""Snakemake script: show one method's results for one video, as a web page or as a video.

If the output file ends in `.html`, the script writes the web page (rule `draw_page`). For any other
suffix, it writes a copy of the video with the estimated pose drawn on it (rule `draw_overlay`).
"""

from contextlib import ExitStack

from running.job import job, progress, read_settings

from flowpose._utils.allocator import keep_freed_memory
from flowpose.doubts import gather_doubts
from flowpose.frames.video.rotation import rotate_video
from flowpose.frames.video.source import VideoSource
from flowpose.io.storage.flow_file import open_flows
from flowpose.people.person import read_person
from flowpose.viz.evaluation import read_evaluation
from flowpose.viz.flow_panels import FlowPanels
from flowpose.viz.overlay import write_overlay
from flowpose.viz.page import draw_page

keep_freed_memory()

with job(snakemake), ExitStack() as stack:
    inputs, contents = snakemake.input, dict(snakemake.params.heading)
    person = read_person(inputs.before, inputs.keypoints, inputs.after)
    people, header = {person.track.person or 1: person}, person.header
    values = read_settings(inputs.estimator)
    file = rotate_video(inputs.video, values["rotate"])
    video = VideoSource(file, snakemake.threads, values["fps"], progress(snakemake, "frame"))
    if inputs.get("flow"):
        files = {"flow before": inputs.initial_flow, "flow after": inputs.flow}
        if inputs.initial_flow == inputs.flow:
            files = {"flow": inputs.flow}
        flows = {title: stack.enter_context(open_flows(file)) for title, file in files.items()}
        contents["flows"] = FlowPanels(header, flows)
    contents["evaluation"] = read_evaluation(inputs.after, inputs.truth, inputs.scores)
    if snakemake.output[0].endswith(".html"):
        parts = ", ".join(f"{part} {name}" for part, name in snakemake.params.parts.items())
        # The config's exports are not made in the folders of further methods.
        contents["links"] = [] if snakemake.wildcards.row else read_settings(inputs.code)["links"]
        doubts = gather_doubts(person, *contents["evaluation"].scores)
        contents["warnings"] = [doubt.message for doubt in doubts]
        draw_page(*snakemake.output, people, header, video, method=f"Method: {parts}.", **contents)
    else:
        write_overlay(snakemake.output[0], video, people, header, **contents)
