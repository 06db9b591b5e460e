"""Resample the true joints of any data set to the frames that are used."""

from flowpose.formats import read_source
from flowpose.stages.assemble_truth import assemble_truth
from flowpose.storage.frames_file import read_header
from flowpose.storage.truth_file import write_truth
from jobs import get_source, job, read_settings

with job(snakemake) as provenance:
    formats = read_settings(snakemake.input.settings)["formats"]
    labels = read_source("truth", get_source(snakemake.input, "truth", formats))
    truth = assemble_truth(labels, read_header(snakemake.input.frames))
    write_truth(snakemake.output[0], truth, provenance)
