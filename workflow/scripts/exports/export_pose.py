"""Export a method's pose in one video, in the format that the output's file name selects."""

from flowpose.people.person import read_person
from jobs import job

with job(snakemake):
    inputs = snakemake.input
    read_person(inputs.before, inputs.keypoints, inputs.after).save(snakemake.output[0])
