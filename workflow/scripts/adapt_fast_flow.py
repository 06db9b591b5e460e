"""Rule flow_composed: a flow in which the person moves as the pose does."""

from jobs import job, progress
from flowpose.adaptation.composing import ComposedFlows
from flowpose.flow.field_file import open_flows, pairs_of, write_flows
from flowpose.pose.pose_file import read_pose
from flowpose.runtime.streams import part_of

with job(snakemake) as provenance, open_flows(snakemake.input.flow) as flows:
    pairs = pairs_of(snakemake.wildcards.get("window"), len(flows))
    composed = ComposedFlows(flows, read_pose(snakemake.input.pose))
    part = part_of(composed, pairs)
    write_flows(
        snakemake.output[0],
        progress(snakemake, "pair", len(pairs))(part[t] for t in range(len(pairs))),
        provenance,
        precision=flows.precision,
        device=flows.device,
    )
