"""Snakemake script: overwrite the optical flow on a person's limbs with the motion of their pose.

The script reads an estimated flow and a refined pose, but no images. It is a simple method to
compare others with: it shows how much the pose alone can reduce the flow's error at the joints. The
config calls this method `drawn`.
"""

from running.job import job, read_settings, timed

from flowpose.evaluation.baselines.draw_pose_flow import draw_pose_flow
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.pose_file import read_pose

with job(snakemake) as provenance, open_flows(snakemake.input.flow) as flows, timed():
    drawn = draw_pose_flow(flows, read_pose(snakemake.input.pose))
    write_flows(
        snakemake.output[0],
        drawn,
        provenance,
        step_px=read_settings(snakemake.input.step)["step_px"],
        precision=flows.precision,
        device=flows.device,
    )
