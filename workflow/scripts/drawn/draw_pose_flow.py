"""Draw the motion of the refined pose over the initial flow."""

from flowpose.evaluation.baselines.draw_pose_flow import draw_pose_flow
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.pose_file import read_pose
from jobs import job, timed

with job(snakemake) as provenance, open_flows(snakemake.input.flow) as flows, timed():
    drawn = draw_pose_flow(flows, read_pose(snakemake.input.pose))
    write_flows(
        snakemake.output[0], drawn, provenance, precision=flows.precision, device=flows.device
    )
