"""Rule figure: the pictures of a sequence, before and after the method."""

from pathlib import Path

from jobs import job
from flowpose.evaluation.sequence_scores import ScoreFiles, read_sequence_scores
from flowpose.exports.exported_pose import read_exported_pose
from flowpose.pictures.angle_curves import draw_angle_curves
from flowpose.pictures.drawing import name_pair
from flowpose.pictures.error_maps import draw_error_maps
from flowpose.pictures.moment_file import read_moment
from flowpose.pictures.sequence_figure import draw_figure
from flowpose.pose.truth_file import read_truth

with job(snakemake):
    title, output = snakemake.wildcards.sequence, snakemake.output
    # Each picture is a PNG and a PDF.
    files = {Path(path).stem: (png, path) for png, path in zip(output, output.pdf, strict=False)}
    scores = read_sequence_scores(
        ScoreFiles(snakemake.input.pose_scores, snakemake.input.flow_scores)
    )
    moment = read_moment(snakemake.input.moment)
    pose = read_exported_pose(snakemake.input.poses[0], snakemake.input.poses[-1])
    truth = read_truth(snakemake.input.truth).joints_3d
    draw_figure(moment, scores, pose.header, *files["figure"], title=title)
    draw_angle_curves(pose, truth, *files["angles"], title=title, cycles=len(scores.flows) - 1)
    draw_error_maps(
        moment, *files["errors"], title=f"{title}: {name_pair(pose.header, moment.pair)}"
    )
