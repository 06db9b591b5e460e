"""Detect and track all people in a video, and estimate their poses with MediaPipe.

The outputs are the tracks in people.h5, and the image people.png, which shows the number of each
person.
"""

from running.job import get_device, get_video_settings, job, print_to_log, progress, read_settings

from flowpose.estimates.tracking.find_people import find_people
from flowpose.estimates.tracking.mediapipe_pose import MediaPipe
from flowpose.frames.video.rotation import rotate_video
from flowpose.io.storage.people_file import write_people
from flowpose.viz.overview import draw_people

bar = progress(snakemake, "frame")
with job(snakemake) as provenance, print_to_log(snakemake):
    inputs, output = snakemake.input, snakemake.output
    values = read_settings(inputs.settings)
    settings = get_video_settings(values)
    video = rotate_video(inputs.video, settings.rotate)
    people = find_people(
        video,
        MediaPipe(inputs.detector, inputs.landmarks, snakemake.threads),
        settings,
        allow_nobody=values["allow_nobody"],
        device=get_device(snakemake),
        progress=bar,
    )
    write_people(output.people, {"tracks": people}, provenance)
    draw_people(output.picture, people, video, settings.fps)
