"""Estimate the flow again on the crops, with the pose as a guide."""

from jobs import get_device, get_int8_raft, job, progress
from flowpose.flow.opening import open_estimator
from flowpose.settings import FlowSettings
from flowpose.stages.adapt_flow import adapt_flow
from flowpose.storage.flow_file import open_flows, write_flows
from flowpose.storage.frames_file import open_frames, read_header
from flowpose.storage.pose_file import read_pose

inputs = snakemake.input
flow, device = FlowSettings(**snakemake.params.flow), get_device(snakemake)

with (
    job(snakemake) as provenance,
    open_estimator(
        flow,
        inputs.get("weights") or None,
        get_int8_raft(snakemake, provenance),
        device,
        snakemake.threads,
    ) as estimator,
    open_flows(inputs.flow) as flows,
    open_frames(inputs.crops) as crops,
):
    pose, header = read_pose(inputs.pose), read_header(inputs.estimate)
    adapted = adapt_flow(flows.results, pose, header, crops, read_header(inputs.crops), estimator)
    write_flows(
        snakemake.output[0],
        progress(snakemake, "pair", len(flows))(adapted),
        provenance,
        precision=estimator.precision,
        device=estimator.device,
    )
