"""Snakemake script that exports the 3D pose of one video to a file such as pose.bvh.

The name of the output file determines the format.
"""

from running.job import job

from flowpose.people.person import read_person
from running.export_folders import write_list

with job(snakemake):
    inputs = snakemake.input
    read_person(inputs.before, inputs.keypoints, inputs.after).save(snakemake.output[0])
    write_list(snakemake.output[0])
