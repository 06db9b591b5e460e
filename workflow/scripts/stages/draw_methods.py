"""Draw figure.png: example poses and flows of a few methods, and the mean errors of all."""

from pathlib import Path

from running.job import job

from flowpose.evaluation.tables.study import StudyDescription, read_means
from flowpose.io.storage.loss_file import read_loss
from flowpose.viz.example import read_example
from flowpose.viz.methods_figure import draw_methods

with job(snakemake):
    inputs, names = snakemake.input, snakemake.params.examples["names"]
    study = StudyDescription.from_dict(snakemake.params.contents)
    files = zip(inputs.example_poses, inputs.example_flows, strict=True)
    methods = dict(zip(names, files, strict=True))
    example = read_example(inputs.frames, inputs.truth, inputs.get("true_flow") or None, methods)
    losses = [read_loss(path) for path in inputs.get("losses") or []]
    means, sequence = read_means(study, list(inputs.scores)), Path(inputs.frames).parent.name
    trained = snakemake.params.trained["name"]
    draw_methods(
        example, study, means, losses, *snakemake.output, sequence=sequence, trained=trained
    )
