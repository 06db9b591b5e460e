"""Overwrite the initial optical flow on the limbs with the 2D motion of the refined pose.

This is the control algorithm `drawn`. It never looks at the images, and shows how low the flow's
error at the joints can get from the pose alone.
"""

from flowpose.evaluation.baselines.draw_pose_flow import draw_pose_flow
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.pose_file import read_pose
from jobs import job, timed

with job(snakemake) as provenance, open_flows(snakemake.input.flow) as flows, timed():
    drawn = draw_pose_flow(flows, read_pose(snakemake.input.pose))
    write_flows(
        snakemake.output[0], drawn, provenance, precision=flows.precision, device=flows.device
    )
