"""Rule pose_refined: repair the estimated pose, and refine it against a cycle's flow."""

from importlib import import_module

from jobs import job, progress
from flowpose.flow.field_file import open_flows
from flowpose.pose.camera import Camera
from flowpose.pose.pose_file import read_keypoints, read_pose, write_pose
from flowpose.video.frames_file import read_header

# Before the job begins, so that its record has the versions of all packages.
method = import_module(snakemake.params.module)

with job(snakemake) as provenance:
    inputs, params = snakemake.input, snakemake.params
    header = read_header(inputs.pose)
    with open_flows(inputs.flow) as flows:
        refined = method.refine(
            read_pose(inputs.pose),
            read_keypoints(inputs.keypoints),
            flows,
            Camera.of(header),
            header.time,
            misses=flows.misses,
            progress=progress(snakemake, "step"),
            **params.settings,
        )
    write_pose(snakemake.output[0], refined, provenance)
