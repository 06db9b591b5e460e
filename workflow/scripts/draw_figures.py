"""Draw the figures of a sequence, before and after the method."""

from jobs import job
from flowpose.metrics.sequence import MetricFiles, read_sequence_metrics
from flowpose.pose.comparison_files import read_pose_comparison
from flowpose.storage.loss_file import read_loss
from flowpose.viz.figures import draw_angle_curves, draw_figure
from flowpose.viz.previews import extract_preview
from flowpose.viz.scene import read_scene

with job(snakemake):
    inputs, output, title = snakemake.input, snakemake.output, snakemake.params.title
    metrics = read_sequence_metrics(MetricFiles(inputs.pose_scores, inputs.flow_scores))
    scene = read_scene(inputs.poses, inputs.truth)
    preview = extract_preview(
        inputs.frames, inputs.flows, inputs.flow_scores, inputs.true_flow or None
    )
    losses = [read_loss(path) for path in inputs.losses]
    draw_figure(
        preview, scene, metrics, output.figure, output.figure_pdf, title=title, losses=losses
    )
    draw_angle_curves(
        read_pose_comparison(inputs.poses[0], inputs.poses[-1]),
        scene.truth.joints_3d,
        output.angles,
        output.angles_pdf,
        title=title,
        cycles=len(metrics.flows) - 1,
    )
