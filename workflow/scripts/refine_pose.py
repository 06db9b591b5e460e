"""Refine the estimated pose against the flow. Our method also repairs it."""

from contextlib import nullcontext

from jobs import job, progress
from flowpose.settings import PaperSettings, PoseSettings
from flowpose.storage.flow_file import open_flows
from flowpose.storage.pose_file import read_first_estimate, write_pose

inputs, params = snakemake.input, snakemake.params

with (
    job(snakemake) as provenance,
    open_flows(inputs.flow) if inputs.get("flow") else nullcontext() as flows,
):
    first, bar = read_first_estimate(inputs.estimate, inputs.keypoints), progress(snakemake, "step")
    if params.mode == "paper":
        # This imports PyTorch, which our method does not need.
        from flowpose.stages.paper_refine_pose import paper_refine_pose

        refined = paper_refine_pose(first, flows, PaperSettings(**params.paper), bar)
    else:
        from flowpose.stages.refine_pose import refine_pose

        refined = refine_pose(
            first,
            PoseSettings(**params.pose),
            height=params.height,
            flows=flows,
            fb_errors=flows and flows.fb_errors,
            progress=bar,
        )
    write_pose(snakemake.output[0], refined, provenance)
