"""Refine the estimated pose against the flow, as the paper's authors do."""

from jobs import job, progress
from flowpose.settings import PaperSettings
from flowpose.stages.paper_refine_pose import paper_refine_pose
from flowpose.storage.flow_file import open_flows
from flowpose.storage.pose_file import read_first_estimate, write_pose

with job(snakemake) as provenance, open_flows(snakemake.input.flow) as flows:
    first = read_first_estimate(snakemake.input.estimate, snakemake.input.keypoints)
    settings = PaperSettings(**snakemake.params.settings["paper"])
    refined = paper_refine_pose(first, flows, settings, progress(snakemake, "step"))
    write_pose(snakemake.output[0], refined, provenance)
