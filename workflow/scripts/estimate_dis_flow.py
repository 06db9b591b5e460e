"""Rule flow_fast: the flow by Dense Inverse Search (DIS), which needs no network."""

from jobs import job, progress
from flowpose._utils.streams import slice_stream
from flowpose.flow.dis import estimate_dis_flow
from flowpose.io.flow_file import get_window_pairs, write_flows
from flowpose.io.frames_file import open_frames

with job(snakemake) as provenance, open_frames(snakemake.input.frames) as frames:
    pairs = get_window_pairs(snakemake.wildcards.get("window"), len(frames) - 1)
    flows = estimate_dis_flow(
        slice_stream(frames, range(pairs.start, pairs.stop + 1)), snakemake.threads
    )
    write_flows(snakemake.output[0], progress(snakemake, "pair", len(pairs))(flows), provenance)
