"""Smooth the initial 3D pose over time, as a baseline that uses no optical flow."""

from running.job import job, read_settings, timed

from flowpose.evaluation.baselines.filter_pose import filter_pose
from flowpose.io.storage.pose_file import read_initial_estimate, write_pose
from flowpose.settings import FilterSettings

with job(snakemake) as provenance, timed():
    initial = read_initial_estimate(snakemake.input.estimate, snakemake.input.keypoints)
    settings = FilterSettings(**read_settings(snakemake.input.refinement))
    write_pose(snakemake.output[0], filter_pose(initial, settings), provenance)
