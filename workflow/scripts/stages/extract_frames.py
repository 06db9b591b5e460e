"""Snakemake script: decode, crop and scale a video's frames, and save them in an HDF5 file.

The config selects the frames to use. The script also writes their size and number to a small text
file, from which Snakemake estimates the memory and the time of later jobs.
"""

from running.job import get_sources, get_video_settings, job, progress, read_settings

from flowpose.formats import ANY_ESTIMATES
from flowpose.frames.cropped_frames import write_frames
from flowpose.frames.extract_frames import extract_frames
from flowpose.frames.frame_selection import select_used
from flowpose.frames.video.decoding import probe_video
from flowpose.frames.video.rotation import rotate_video
from flowpose.io.storage.atomic import write_text

# The followed keypoints only place the crop, and their doubts must not mark other estimators.
with job(snakemake, unrelated=["keypoints_file"]) as provenance:
    inputs, values = snakemake.input, read_settings(snakemake.input.settings)
    settings, threads = get_video_settings(values), snakemake.threads
    video = rotate_video(inputs.video, settings.rotate)
    used = select_used(video, probe_video(video, threads, settings.fps), settings.frames)
    sources = get_sources(inputs, values["formats"])
    frames = extract_frames(
        video,
        ANY_ESTIMATES.load()(sources, used, video).get("keypoints") if sources else None,
        settings,
        only_with_person=values["only_with_person"],
        threads=threads,
        progress=progress(snakemake, "frame"),
    )
    write_frames(snakemake.output[0], frames, provenance)
    width, height = frames.header.crop.size
    write_text(snakemake.log.size_px, f"{width} {height} {len(frames.header.index)}\n")
