"""Rule truth: the ground truth of the joints, from the labels of any data set."""

import logging

from jobs import job, read_input
from flowpose.io.frames_file import read_header
from flowpose.io.truth_file import write_truth
from flowpose.pose.ground_truth import assemble_truth

with job(snakemake) as provenance:
    labels = read_input(snakemake.params.truth)
    for remark in labels.remarks:
        logging.info(remark)
    header = read_header(snakemake.input.frames)
    write_truth(snakemake.output[0], assemble_truth(labels, header), provenance)
