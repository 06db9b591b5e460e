"""Rule people: find everybody in the video with MediaPipe Pose."""

from jobs import job, progress
from flowpose.io.people_file import write_people
from flowpose.io.video.frame_selection import FrameSettings
from flowpose.pose.estimation.mediapipe_pose import MediaPipe
from flowpose.pose.estimation.overview import draw_people, write_people_table
from flowpose.pose.estimation.people import find_people

with job(snakemake) as provenance:
    inputs, params, output = snakemake.input, snakemake.params, snakemake.output
    people = find_people(
        params.video,
        MediaPipe(inputs.detector, inputs.landmarks, snakemake.threads),
        crop=params.crop,
        frames=FrameSettings(**params.frames),
        fps=params.fps,
        allow_nobody=params.allow_nobody,
        progress=progress(snakemake, "frame"),
    )
    write_people(output.people, people, provenance)
    write_people_table(
        output.table, people, output.people, video=params.video, crop=params.crop, fps=params.fps
    )
    draw_people(output.picture, people)
