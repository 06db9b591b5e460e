"""Snakemake job that re-estimates the optical flow on zoomed crops around the person.

It runs after the 3D pose has been refined. The pose determines where to crop, and its limbs' motion
serves as an additional estimate of the flow.
"""

from running.job import (
    get_cache,
    get_device,
    job,
    progress,
    read_settings,
    timed,
)

from flowpose._utils.allocator import keep_freed_memory
from flowpose.doubts import override_verdicts
from flowpose.flow.networks.fast_weights import check_fit_for_new_flow
from flowpose.flow.networks.opening import open_estimator
from flowpose.frames.video.rotation import rotate_video
from flowpose.guided.adapt_flow import GuidedFlow
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.pose_file import read_pose
from flowpose.settings import FlowSettings

inputs, device, threads = snakemake.input, get_device(snakemake), snakemake.threads
keep_freed_memory()

with job(snakemake) as provenance, open_flows(inputs.flow) as flows:
    flow, weights = FlowSettings(**read_settings(inputs.network)), inputs.get("weights") or None
    with override_verdicts(snakemake.params.trust_inputs):
        check_fit_for_new_flow(weights, f"flows.{snakemake.wildcards.crop_flow}.weights")
    header, values = read_header(inputs.frames), read_settings(inputs.estimator)
    stage = GuidedFlow(
        rotate_video(inputs.video, values["rotate"]),
        header,
        [(header, read_pose(inputs.pose))],
        flow,
        fps=values["fps"],
        initial=flows.results,
        is_dis=snakemake.params.starts_from_dis,
    )
    cache = get_cache(snakemake)
    with open_estimator(flow, weights, device, threads, cache) as estimator, timed():
        adapted = (forward for (forward,) in stage.run(estimator))
        write_flows(
            snakemake.output[0],
            progress(snakemake, "pair", len(flows))(adapted),
            provenance,
            step_px=read_settings(inputs.step)["step_px"],
            # If the crops use no network, only the initial flow's network has run.
            precision=estimator.precision or flows.precision,
            device=estimator.device,
        )
