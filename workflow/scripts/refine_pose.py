"""Rule pose_refined: repair the estimated pose, and refine it against a cycle's flow."""

from contextlib import nullcontext
from importlib import import_module

from jobs import job, progress
from flowpose.geometry.camera import PinholeCamera
from flowpose.io.flow_file import open_flows
from flowpose.io.frames_file import read_header
from flowpose.io.pose_file import read_keypoints, read_pose, read_sparse_flow, write_pose

# The module of the default mode or of `mode: paper`. It is imported before the job begins, so that
# the job's record has the versions of all packages.
method = import_module(snakemake.params.module)

with job(snakemake) as provenance:
    inputs, params = snakemake.input, snakemake.params
    header = read_header(inputs.pose)
    joint_flow, background = read_sparse_flow(inputs.keypoints) or (None, None)
    with open_flows(inputs.flow) if inputs.flow else nullcontext() as flows:
        refined = method.refine_pose(
            read_pose(inputs.pose),
            read_keypoints(inputs.keypoints),
            joint_flow if flows is None else flows,
            PinholeCamera.from_header(header),
            header.time,
            fb_errors=None if flows is None else flows.fb_errors,
            background=background,
            header=header,
            progress=progress(snakemake, "step"),
            **params.settings,
        )
    write_pose(snakemake.output[0], refined, provenance, compact=params.compact)
