"""Rule truth: the ground truth of the joints, from the labels of any data set."""

import logging

from jobs import job, read_part
from flowpose.pose.truth_file import assemble_truth, write_truth
from flowpose.video.frames_file import read_header

with job(snakemake) as provenance:
    labels = read_part(snakemake.params.truth)
    for remark in labels.remarks:
        logging.info(remark)
    header = read_header(snakemake.input.frames)
    write_truth(snakemake.output[0], assemble_truth(labels, header), provenance)
