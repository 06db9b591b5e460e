"""Snakemake script: draw cycles.png, which shows how finetuning changes the optical flow.

The paper's method alternates between finetuning the flow network and refining the pose. One such
iteration is a cycle. The figure shows an example flow before and after the finetuning, and plots
the flow's error against the number of cycles, with a point for each row of the table.
"""

from flowpose.evaluation.tables.study import StudyDescription, read_means
from flowpose.viz.cycles_figure import draw_cycles
from flowpose.viz.methods_figure import read_example
from running.job import job

with job(snakemake):
    inputs, names = snakemake.input, snakemake.params.examples
    study = StudyDescription.from_dict(snakemake.params.contents)
    files = zip(inputs.example_poses, inputs.example_flows, strict=True)
    example = read_example(inputs.frames, inputs.truth, None, dict(zip(names, files, strict=True)))
    draw_cycles(example, study, read_means(study, list(inputs.scores)), snakemake.output[0])
