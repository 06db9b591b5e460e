"""Draw the overlay and the page of a sequence, or of everybody in a video."""

from contextlib import ExitStack

from flowpose.pose.kinematics.scene import read_scene
from flowpose.video.source import VideoSource
from flowpose.viz.page import draw_page
from jobs import job, keep_freed_memory, progress, read_settings

keep_freed_memory()

with job(snakemake), ExitStack() as stack:
    inputs, flows, evaluation = snakemake.input, None, None
    fps, is_scene = read_settings(inputs.estimator)["fps"], bool(inputs.get("scene"))
    names = read_settings(inputs.scene)["sequences"] if is_scene else [snakemake.wildcards.sequence]
    scene = read_scene(names, inputs.before, inputs.after)
    # A page with the pose alone does not wait for the following imports.
    if inputs.get("flows"):
        from flowpose.flow.adaptation.whole_image import open_person_flows
        from flowpose.viz.flow_panels import FlowPanels

        files = inputs.before, inputs.after, inputs.initial_flows, inputs.flows
        flows = FlowPanels(stack.enter_context(open_person_flows(*files)), has_background=is_scene)
    if inputs.get("scores"):
        from flowpose.viz.evaluation import read_evaluation

        evaluation = read_evaluation(inputs.after[0], inputs.truth, inputs.scores)
    parts = ", ".join(f"{part} {name}" for part, name in snakemake.params.parts.items())
    draw_page(
        *snakemake.output,
        scene,
        VideoSource(inputs.video, snakemake.threads, fps, progress(snakemake, "frame")),
        title=snakemake.params.title,
        method=f"Method: {parts}.",
        flows=flows,
        evaluation=evaluation,
    )
