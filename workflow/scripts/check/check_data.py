"""Score the initial pose estimates of all Human3.6M sequences, and write the report.

If the estimates are METRO's, the report compares their errors with METRO's published result.
"""

from flowpose.evaluation.check_data import SequenceFiles, check_data
from flowpose.evaluation.tables.check_table import write_check
from flowpose.settings import VideoSettings
from jobs import job, progress

with job(snakemake):
    params = snakemake.params
    sequences = {
        name: SequenceFiles(**files | {"settings": VideoSettings(**files["settings"])})
        for name, files in params.sequences.items()
    }
    scores, errors = check_data(sequences, snakemake.threads, progress(snakemake, "sequence"))
    write_check(snakemake.output, scores, params.missing | errors, params.difference)
