"""Save a dataset's ground-truth flow for the processed frames of one sequence as HDF5.

The flow gets a doubt if it does not match the motion in the frames.
"""

from functools import partial

from running.job import get_sources, job, read_settings

from flowpose.formats import read_source
from flowpose.io.storage.frames_file import open_frames, read_header
from flowpose.io.storage.true_flow_file import write_true_flow
from flowpose.labels.assemble_true_flow import assemble_true_flow, check_true_flows

inputs = snakemake.input

with job(snakemake) as provenance:
    source = get_sources(inputs, read_settings(inputs.settings)["formats"])["true_flow"]
    files, header = read_source("true_flow", source), read_header(inputs.frames)
    with open_frames(inputs.frames) as frames:
        check = partial(check_true_flows, frames=frames, header=header, where=str(source["folder"]))
        write_true_flow(snakemake.output[0], assemble_true_flow(files, header), provenance, check)
