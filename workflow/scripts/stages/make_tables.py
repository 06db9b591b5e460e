"""Average the scores of all methods and sequences, and write the dataset's result tables."""

import json
from pathlib import Path

from running.job import job

from flowpose.evaluation.tables.files import write_tables
from flowpose.evaluation.tables.study import StudyDescription, read_means
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.versions import VERSION_ITEM

with job(snakemake) as provenance:
    contents, output = snakemake.params.contents, snakemake.output
    study = StudyDescription.from_dict(contents)
    means, folder = read_means(study, list(snakemake.input.scores)), Path(output.csv).parent
    write_tables(study.with_doubts(means), means, folder, by_action=bool(output.get("by_action")))
    # `flowpose.load` writes the tables again from this description, with a user's further rows.
    stamp = provenance.stamp.with_siblings(path for path in output if path != output.description)
    description = VERSION_ITEM | contents | {"stamp": vars(stamp)}
    write_text(output.description, json.dumps(description, indent=1))
