"""Draw the overlay and the page of a sequence. With scores, they show the flow and the errors."""

from flowpose.pose.kinematics.comparison import read_pose_comparison
from flowpose.video.source import VideoSource
from flowpose.viz.page import draw_page
from jobs import job, progress, read_settings

with job(snakemake):
    inputs = snakemake.input
    fps = read_settings(inputs.estimator)["fps"]
    pose, evaluation = read_pose_comparison(inputs.before, inputs.after), None
    if inputs.get("scores"):
        # The page of an own video does not wait for these imports.
        from flowpose.viz.evaluation import read_evaluation

        flows = inputs.get("flows") or []
        evaluation = read_evaluation(inputs.after, inputs.truth, inputs.scores, flows)
    video = VideoSource(inputs.video, snakemake.threads, fps, progress(snakemake, "frame"))
    title, parts = snakemake.params.title, snakemake.params.parts
    method = "Method: " + ", ".join(f"{part} {name}" for part, name in parts.items()) + "."
    draw_page(*snakemake.output, pose, video, title=title, method=method, evaluation=evaluation)
