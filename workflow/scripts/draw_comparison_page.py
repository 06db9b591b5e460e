"""Show the poses and errors of a sequence in a page for the browser."""

from jobs import job
from flowpose.metrics.sequence import MetricFiles, read_sequence_metrics
from flowpose.motion.comparison_page import write_comparison_page
from flowpose.storage.images_file import ImageReader
from flowpose.viz.scene import read_scene

with job(snakemake):
    inputs = snakemake.input
    write_comparison_page(
        snakemake.output[0],
        read_scene(inputs.poses, inputs.truth),
        read_sequence_metrics(MetricFiles(inputs.pose_scores, inputs.flow_scores)),
        ImageReader(inputs.frames),
        snakemake.wildcards.sequence,
        snakemake.params.cycles,
    )
