"""Rule flow_composed: a flow in which the person moves as the pose does."""

from jobs import job, progress
from flowpose.adaptation.composing import ComposedFlows
from flowpose.flow.field_file import open_flows, pairs_of, write_flows
from flowpose.pose.pose_file import read_pose
from flowpose.runtime.streams import Part

with job(snakemake) as provenance, open_flows(snakemake.input.flow) as flows:
    pairs = pairs_of(snakemake.wildcards.get("window"), len(flows))
    size = flows[0].shape[:2]
    composed = ComposedFlows(flows, read_pose(snakemake.input.pose))
    part = Part(composed, pairs)
    write_flows(
        snakemake.output[0],
        progress(snakemake, "pair", len(pairs))(part[t] for t in range(len(pairs))),
        (len(pairs), *size),
        provenance,
        precision=flows.precision,
        device=flows.device,
    )
