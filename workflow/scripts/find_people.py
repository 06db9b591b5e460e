"""Rule people: find everybody in the video with MediaPipe Pose."""

from jobs import job, progress
from flowpose.estimators.everybody import find_people
from flowpose.estimators.instant_hmr import InstantHMR
from flowpose.estimators.mediapipe_pose import MediaPipe
from flowpose.pictures.people_picture import draw_people
from flowpose.pose.people_file import write_people
from flowpose.pose.people_table import write_people_table

with job(snakemake) as provenance:
    params, output = snakemake.params, snakemake.output
    people = find_people(
        params.video,
        MediaPipe(snakemake.input.detector, snakemake.input.landmarks, snakemake.threads),
        crop=params.crop,
        frames=params.frames,
        fps=params.fps,
        stronger=InstantHMR(*snakemake.input.onnx, snakemake.threads)
        if snakemake.input.onnx
        else None,
        progress=progress(snakemake, "frame"),
    )
    write_people(output.people, people, provenance)
    write_people_table(
        output.table, people, output.people, video=params.video, crop=params.crop, fps=params.fps
    )
    draw_people(output.picture, people, params.video, params.fps)
