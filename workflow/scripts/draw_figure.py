"""Rule figure: the figures of a sequence, before and after the method."""

from pathlib import Path

from jobs import job
from flowpose.io.pose_file import read_pose_comparison
from flowpose.metrics.sequence import MetricFiles, read_sequence_metrics
from flowpose.viz.figures import draw_angle_curves, draw_figure
from flowpose.viz.previews import read_preview
from flowpose.viz.scene import read_scene

with job(snakemake):
    title, output = snakemake.wildcards.sequence, snakemake.output
    # Each figure is a PNG and a PDF.
    files = {Path(path).stem: (png, path) for png, path in zip(output, output.pdf, strict=False)}
    metrics = read_sequence_metrics(
        MetricFiles(snakemake.input.pose_scores, snakemake.input.flow_scores)
    )
    preview = read_preview(snakemake.input.moment)
    pose = read_pose_comparison(snakemake.input.poses[0], snakemake.input.poses[-1])
    scene = read_scene(snakemake.input.poses, snakemake.input.truth)
    truth = scene.truth.joints_3d
    time, frames, t = pose.header.time, pose.header.index, preview.pair
    pair_title = f"{title}: {time[t]:.2f} s, frames {frames[t]} to {frames[t + 1]}"
    draw_figure(preview, scene, metrics, *files["figure"], title=pair_title)
    draw_angle_curves(pose, truth, *files["angles"], title=title, cycles=len(metrics.flows) - 1)
