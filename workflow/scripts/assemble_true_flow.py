"""Read the true flow of a data set, for the frames that are used."""

from flowpose.formats import read_source
from flowpose.stages.assemble_true_flow import assemble_true_flow
from flowpose.storage.frames_file import read_header
from flowpose.storage.true_flow_file import write_true_flow
from jobs import get_source, job, read_settings

with job(snakemake) as provenance:
    formats = read_settings(snakemake.input.settings)["formats"]
    files = read_source("true_flow", get_source(snakemake.input, "true_flow", formats))
    header = read_header(snakemake.input.frames)
    write_true_flow(snakemake.output[0], assemble_true_flow(files, header), provenance)
