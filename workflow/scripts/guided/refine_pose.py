"""Script of the rule `refine_pose`: refine one person's 3D pose with the guided method.

The script reads the initial 3D pose, the 2D keypoints and, unless the sparse flow at the joints is
used, the dense optical flow. It repairs and refines the pose, logs the terms of the energy, and
writes the result to an HDF5 file.
"""

from contextlib import nullcontext

from flowpose.guided.refine_pose import refine_pose
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.pose_file import read_initial_estimate, write_pose
from flowpose.settings import PoseSettings
from jobs import job, log_terms, progress, read_settings, timed

inputs = snakemake.input

with (
    job(snakemake) as provenance,
    open_flows(inputs.flow) if inputs.flow else nullcontext() as flows,
    timed(),
):
    refined = refine_pose(
        read_initial_estimate(inputs.estimate, inputs.keypoints),
        PoseSettings(**read_settings(inputs.refinement)),
        height=read_settings(inputs.height)["height"],
        error_mm=read_settings(inputs.error)["error_mm"],
        flows=flows,
        fb_errors=flows and flows.fb_errors,
        progress=progress(snakemake, "step"),
    )
    log_terms(refined)
    write_pose(snakemake.output[0], refined, provenance)
