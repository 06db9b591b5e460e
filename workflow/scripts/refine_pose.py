"""Repair the estimated pose, and refine it against the flow."""

from contextlib import nullcontext

from jobs import job, progress
from flowpose.settings import PoseSettings
from flowpose.stages.refine_pose import refine_pose
from flowpose.storage.flow_file import open_flows
from flowpose.storage.pose_file import read_first_estimate, write_pose

inputs, settings = snakemake.input, snakemake.params.settings

with (
    job(snakemake) as provenance,
    open_flows(inputs.flow) if inputs.get("flow") else nullcontext() as flows,
):
    # The job's own path of other weights for the network.
    network = inputs.network or settings["pose"]["network"]
    refined = refine_pose(
        read_first_estimate(inputs.estimate, inputs.keypoints),
        PoseSettings(**settings["pose"] | {"network": network}),
        height=settings["height"],
        flows=flows,
        fb_errors=flows and flows.fb_errors,
        progress=progress(snakemake, "step"),
    )
    write_pose(snakemake.output[0], refined, provenance)
