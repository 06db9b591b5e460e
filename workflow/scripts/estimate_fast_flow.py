"""Rule flow_fast: the flow without a network."""

from jobs import job, progress
from flowpose.flow.field_file import pairs_of, write_flows
from flowpose.method.estimate_fast_flow import estimate_fast_flow
from flowpose.runtime.streams import part_of
from flowpose.video.frames_file import open_frames

with job(snakemake) as provenance, open_frames(snakemake.input.frames) as frames:
    pairs = pairs_of(snakemake.wildcards.get("window"), len(frames) - 1)
    flows = estimate_fast_flow(
        part_of(frames, range(pairs.start, pairs.stop + 1)), snakemake.threads
    )
    write_flows(snakemake.output[0], progress(snakemake, "pair", len(pairs))(flows), provenance)
