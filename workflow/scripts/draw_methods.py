"""Draw the first estimate and both methods in one figure."""

from jobs import job
from flowpose.metrics.sequence import group_metric_files
from flowpose.storage.loss_file import read_loss
from flowpose.viz.methods_figure import draw_methods, read_example

with job(snakemake):
    inputs, contents = snakemake.input, snakemake.params.contents
    draw_methods(
        read_example(inputs.frames, inputs.truth, inputs.example_poses, inputs.example_flows),
        group_metric_files(contents["methods"], contents["sequences"], inputs.poses, inputs.flows),
        [read_loss(path) for path in inputs.losses],
        *snakemake.output,
        title=contents["dataset"],
    )
