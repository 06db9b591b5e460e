"""Write the pose before and after the method in a format of other tools."""

from flowpose.people.person import read_person
from jobs import job

with job(snakemake):
    inputs = snakemake.input
    read_person(inputs.before, inputs.keypoints, inputs.after).save(snakemake.output[0])
