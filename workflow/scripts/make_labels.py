"""Rule labels: the labels of Human3.6M, from its original files."""

import logging
import sys

from jobs import job
from flowpose.datasets.h36m_labels import SKELETONS
from flowpose.datasets.h36m_raw import ACTIONS_PER_SUBJECT, read_raw, write_labels
from flowpose.errors import InputError


def report_bad_file(error: InputError) -> None:
    """Report a bad file, whose action is left out."""
    logging.error(str(error))
    print(f"\nlabels: {error}\n", file=sys.stderr)


with job(snakemake):
    raw = {
        subject: read_raw(path, subject, on_bad_file=report_bad_file)
        for subject, path in snakemake.params.raw.items()
    }
    for subject, actions in raw.items():
        logging.info(
            "%s: %d of %d actions: %s",
            subject,
            len(actions),
            ACTIONS_PER_SUBJECT,
            ", ".join(sorted(actions)),
        )
    skeleton = SKELETONS[snakemake.params.joints_2d]
    write_labels(snakemake.output.labels_3d, snakemake.output.labels_2d, raw, skeleton)
