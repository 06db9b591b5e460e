"""Find everybody in the video with MediaPipe Pose."""

from flowpose.stages.find_people import find_people
from flowpose.storage.people_file import write_people
from flowpose.tracking.mediapipe_pose import MediaPipe
from flowpose.tracking.overview import draw_people, write_people_table
from jobs import get_video_settings, job, progress, read_settings

with job(snakemake) as provenance:
    inputs, output = snakemake.input, snakemake.output
    values = read_settings(inputs.settings)
    settings = get_video_settings(values)
    people = find_people(
        inputs.video,
        MediaPipe(inputs.detector, inputs.landmarks, snakemake.threads),
        settings,
        allow_nobody=values["allow_nobody"],
        progress=progress(snakemake, "frame"),
    )
    write_people(output.people, people, provenance)
    write_people_table(output.table, people, output.people, inputs.video, settings)
    draw_people(output.picture, people)
