"""Estimate the flow again on the crops, with the pose as a guide."""

from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.opening import open_estimator
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.frames_file import open_frames, read_header
from flowpose.io.storage.pose_file import read_pose
from flowpose.settings import FlowSettings
from flowpose.stages.adapt_flow import adapt_flow
from jobs import (
    digest_network_code,
    get_cache,
    get_device,
    job,
    keep_freed_memory,
    progress,
    read_settings,
    timed,
)

inputs, device, threads = snakemake.input, get_device(snakemake), snakemake.threads
keep_freed_memory()

with (
    job(snakemake) as provenance,
    open_flows(inputs.flow) as flows,
    open_frames(inputs.crops) as crops,
    open_frames(inputs.frames) as frames,
):
    flow, weights = FlowSettings(**read_settings(inputs.network)), inputs.get("weights") or None
    pose = read_pose(inputs.pose)
    header, crop_header = read_header(inputs.estimate), read_header(inputs.crops)
    cache = Cache(get_cache(snakemake), digest_network_code(snakemake))
    with open_estimator(flow, weights, device, threads, cache) as estimator, timed():
        adapted = adapt_flow(
            flows.results,
            pose,
            header,
            crops,
            crop_header,
            estimator,
            flow.use_pose_motion,
            frames=frames if snakemake.params.starts_from_dis else None,
        )
        write_flows(
            snakemake.output[0],
            progress(snakemake, "pair", len(flows))(adapted),
            provenance,
            # If the crops use no network, only the initial flow's network has run.
            precision=estimator.precision or flows.precision,
            device=estimator.device,
        )
