"""Snakemake script: refine one person's 3D pose so that it agrees with the optical flow.

The inputs are the initial 3D pose, the 2D keypoints and the optical flow. The flow is either dense
or measured only at the joints. The script repairs gross errors such as left/right swaps, and then
optimises the pose by least squares. It logs each term of the objective function, and writes the
refined pose to an HDF5 file.
"""

from contextlib import nullcontext

from running.job import job, log_terms, progress, read_settings, timed

from flowpose.guided.refine_pose import refine_pose
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.pose_file import read_initial_estimate, write_pose
from flowpose.settings import PoseSettings

inputs = snakemake.input

with (
    job(snakemake) as provenance,
    open_flows(inputs.flow) if inputs.flow else nullcontext() as flows,
    timed(),
):
    refined = refine_pose(
        read_initial_estimate(inputs.estimate, inputs.keypoints),
        PoseSettings(**read_settings(inputs.refinement)),
        **read_settings(inputs.priors),
        flows=flows,
        fb_errors=flows and flows.fb_errors,
        progress=progress(snakemake, "step"),
    )
    log_terms(refined)
    write_pose(snakemake.output[0], refined, provenance)
