"""Estimate the dense flow: the first one, or that of a finetuned network."""

from contextlib import ExitStack

from jobs import get_device, get_int8_raft, job, progress, use_encodings
from flowpose.flow.opening import open_estimator, open_network
from flowpose.flow.pairs import select_held_out
from flowpose.settings import FlowSettings
from flowpose.stages.estimate_flow import estimate_flow
from flowpose.storage.flow_file import open_flows, write_flows
from flowpose.storage.frames_file import open_frames

inputs, params, wildcards = snakemake.input, snakemake.params, snakemake.wildcards
flow, device = FlowSettings(**params.flow), get_device(snakemake)
weights, threads = inputs.get("weights") or None, snakemake.threads

with job(snakemake) as provenance, open_frames(inputs.frames) as frames, ExitStack() as stack:
    n_pairs = len(frames) - 1
    pairs = select_held_out(n_pairs) if wildcards.flow.startswith("network_") else range(n_pairs)
    if params.is_exact:
        # This imports PyTorch, which the other stage may not need.
        from flowpose.stages.paper_estimate_flow import paper_estimate_flow
        from flowpose.storage.pose_file import read_first_estimate

        estimator = stack.enter_context(open_network(flow, weights, device, threads))
        first = read_first_estimate(inputs.estimate, inputs.keypoints)
        person = first if params.rounds_background else None
        flows = paper_estimate_flow(frames, estimator, person)
    else:
        int8 = get_int8_raft(snakemake, provenance)
        encodings = stack.enter_context(use_encodings(snakemake))
        opened = open_estimator(flow, weights, int8, device, threads, encodings)
        estimator = stack.enter_context(opened)
        earlier = stack.enter_context(open_flows(inputs.flow)) if inputs.flow else None
        flows = estimate_flow(
            frames, estimator, pairs, backward=params.backward, earlier_flows=earlier
        )
    write_flows(
        snakemake.output[0],
        progress(snakemake, "pair", len(pairs))(flows),
        provenance,
        pairs=pairs,
        lossless=params.is_exact,
        precision=estimator.precision,
        device=estimator.device,
    )
