"""Rule flow_initial: RAFT's flow before any finetuning."""

from importlib import import_module

from jobs import job, progress
from raft_jobs import start_raft
from flowpose._utils.streams import slice_stream
from flowpose.io.flow_file import get_window_pairs, write_flows
from flowpose.io.frames_file import open_frames

with job(snakemake) as provenance:
    inputs, params, flow = snakemake.input, snakemake.params, snakemake.params.flow
    with start_raft(snakemake) as raft, open_frames(inputs.frames) as frames:
        pairs = get_window_pairs(snakemake.wildcards.get("window"), len(frames) - 1)
        flows = import_module(params.module).estimate_flow(
            raft.model,
            slice_stream(frames, range(pairs.start, pairs.stop + 1)),
            updates=flow["updates"],
            precision=raft.precision,
        )
        write_flows(
            snakemake.output[0],
            progress(snakemake, "pair", len(pairs))(flows),
            provenance,
            lossless=params.lossless,
            precision=raft.precision,
            device=raft.device,
        )
