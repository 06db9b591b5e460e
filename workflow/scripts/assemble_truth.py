"""Resample the true joints and the true flow of any data set to the frames that are used."""

from jobs import get_source, job
from flowpose.formats import read_source
from flowpose.pose.ground_truth import assemble_truth
from flowpose.storage.frames_file import read_header
from flowpose.storage.pose_file import read_first_estimate
from flowpose.storage.true_flow_file import write_true_flow
from flowpose.storage.truth_file import write_truth

with job(snakemake) as provenance:
    inputs, output = snakemake.input, snakemake.output
    labels = read_source("truth", get_source(snakemake, "truth"))
    write_truth(output.joints, assemble_truth(labels, read_header(inputs.frames)), provenance)
    if source := get_source(snakemake, "true_flow"):
        from flowpose.flow.ground_truth import assemble_true_flow

        first = read_first_estimate(inputs.estimate, inputs.keypoints)
        flows = assemble_true_flow(read_source("true_flow", source), first)
        write_true_flow(output.flow, flows, provenance)
    elif output.flow:
        # Only other sequences of the data set have one.
        write_true_flow(output.flow, [], provenance)
