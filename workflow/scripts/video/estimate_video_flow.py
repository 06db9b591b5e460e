"""Estimate the flow of the whole image, with everybody's pose as a guide."""

import cv2

from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.opening import open_estimator
from flowpose.io.storage.flow_file import write_flows
from flowpose.io.storage.pose_file import read_video_poses
from flowpose.io.video.frame_selection import replace_count
from flowpose.settings import FlowSettings, FrameSettings
from flowpose.stages.estimate_video_flow import VideoFlowStage, select_flow_frames
from jobs import (
    digest_network_code,
    get_cache,
    get_device,
    job,
    keep_freed_memory,
    progress,
    read_settings,
)

inputs, device, threads = snakemake.input, get_device(snakemake), snakemake.threads
keep_freed_memory()
# Large pairs are computed one after the other, so OpenCV gets the threads.
cv2.setNumThreads(threads if snakemake.wildcards.extent == "whole_flow" else 1)

with job(snakemake) as provenance:
    values, poses = read_settings(inputs.settings), read_video_poses(inputs.poses)
    flow = FlowSettings(**read_settings(inputs.network) | values["flow_keys"])
    frames = replace_count(FrameSettings(**values["frames"]), poses.header.time)
    frames = frames.model_copy(update=values["frame_keys"])
    header = select_flow_frames(inputs.video, poses.header, frames, values["working_side"])
    stage = VideoFlowStage(inputs.video, header, poses.people.values(), flow, values["fps"])
    cache = Cache(get_cache(snakemake), digest_network_code(snakemake))
    with open_estimator(flow, inputs.get("weights") or None, device, threads, cache) as estimator:
        results = progress(snakemake, "pair", len(stage.has_pose))(stage.run(estimator))
        write_flows(
            snakemake.output[0],
            (forward for (forward,) in results),
            provenance,
            precision=estimator.precision,
            device=estimator.device,
            header=header,
        )
