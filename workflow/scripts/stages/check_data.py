"""Snakemake script: compare the unrefined input poses with the ground truth of Human3.6M.

The script writes a report of the errors, as a check that the data is set up correctly. For poses
from the estimator METRO, the report also compares the errors with METRO's published result.
"""

from running.job import job, progress

from flowpose.evaluation.check_data import SequenceFiles, check_data
from flowpose.evaluation.tables.check_table import write_check
from flowpose.settings import VideoSettings

with job(snakemake):
    params = snakemake.params
    sequences = {
        name: SequenceFiles(**files | {"settings": VideoSettings(**files["settings"])})
        for name, files in params.sequences.items()
    }
    bar = progress(snakemake, "sequence")
    scores, errors, shifts = check_data(sequences, snakemake.threads, bar)
    write_check(snakemake.output, scores, params.missing | errors, params.difference, shifts)
