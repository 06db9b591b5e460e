"""Snakemake script: refine a 3D pose so that its motion agrees with the optical flow.

The script reads the initial pose, the 2D keypoints and the flow. It minimises the energy of the
paper, and writes the refined pose.
"""

from running.job import job, log_terms, progress, read_settings, timed

from flowpose._utils.allocator import keep_freed_memory
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.pose_file import read_initial_estimate, write_pose
from flowpose.paper.refine_pose_paper import refine_pose_paper
from flowpose.settings import PaperSettings

keep_freed_memory()

with job(snakemake) as provenance, open_flows(snakemake.input.flow) as flows, timed():
    initial = read_initial_estimate(snakemake.input.estimate, snakemake.input.keypoints)
    settings = PaperSettings(**read_settings(snakemake.input.refinement))
    refined = refine_pose_paper(initial, flows, settings, progress(snakemake, "step"))
    log_terms(refined)
    write_pose(snakemake.output[0], refined, provenance)
