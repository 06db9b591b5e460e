"""Draw sweep.png: the mean errors against each setting that has a list of values."""

from running.job import job

from flowpose.evaluation.tables.study import StudyDescription, read_means
from flowpose.viz.sweep_figure import draw_sweep

with job(snakemake):
    study = StudyDescription.from_dict(snakemake.params.contents)
    draw_sweep(study, read_means(study, list(snakemake.input.scores)), *snakemake.output)
