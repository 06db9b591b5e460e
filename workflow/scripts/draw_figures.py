"""Draw the figures of a sequence, before and after the method."""

from flowpose.metrics.sequence import read_scores
from flowpose.pose.kinematics.comparison import read_pose_comparison
from flowpose.storage.loss_file import read_loss
from flowpose.viz.figures import draw_angle_curves, draw_figure
from flowpose.viz.previews import extract_preview
from flowpose.viz.scene import read_scene
from jobs import job

with job(snakemake):
    inputs, output, title = snakemake.input, snakemake.output, snakemake.params.title
    scores = [read_scores(path) for path in dict.fromkeys(inputs.scores)]
    scene = read_scene([*dict.fromkeys([inputs.before, inputs.after])], inputs.truth)
    flows, true_flow = inputs.get("flows") or [], inputs.get("true_flow") or None
    preview = extract_preview(inputs.frames, flows, scores, true_flow)
    losses = [read_loss(path) for path in inputs.get("losses") or []]
    draw_figure(
        preview, scene, scores, output.figure, output.figure_pdf, title=title, losses=losses
    )
    pose = read_pose_comparison(inputs.before, inputs.after)
    truth = scene.truth.in_first_camera(pose.camera.rotation)
    draw_angle_curves(pose, truth, output.angles, output.angles_pdf, title=title)
