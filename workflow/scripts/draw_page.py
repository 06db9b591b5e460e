"""Draw the overlay and the page of a sequence. With scores, they compare before and after."""

from jobs import job, progress
from flowpose.motion.evaluation import read_evaluation
from flowpose.motion.measures import measure_motion
from flowpose.motion.page import draw_page
from flowpose.pose.comparison_files import read_pose_comparison
from flowpose.video.source import VideoSource

with job(snakemake):
    inputs, options = snakemake.input, snakemake.params.options
    pose, evaluation = read_pose_comparison(inputs.before, inputs.after), None
    if inputs.flows:
        poses = list(dict.fromkeys([inputs.before, inputs.after]))
        evaluation = read_evaluation(
            poses, inputs.truth, inputs.pose_scores, inputs.flow_scores, inputs.flows
        )
    video = VideoSource(
        inputs.video, snakemake.threads, options["fps"], progress(snakemake, "frame")
    )
    draw_page(
        *snakemake.output,
        pose,
        measure_motion(pose),
        video,
        title=snakemake.wildcards.sequence,
        further_targets=options["further_targets"],
        evaluation=evaluation,
    )
