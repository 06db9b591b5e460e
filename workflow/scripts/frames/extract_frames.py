"""Decode, crop and scale the frames that are used."""

from flowpose.io.storage.atomic import write_text
from flowpose.io.video.frame_extraction import write_frames
from flowpose.people.matching import read_sources
from flowpose.stages.extract_frames import extract_frames
from jobs import get_source, get_video_settings, job, progress, read_settings

with job(snakemake) as provenance:
    inputs, values = snakemake.input, read_settings(snakemake.input.settings)
    sources = [get_source(inputs, kind, values["formats"]) for kind in ("pose", "keypoints")]
    frames = extract_frames(
        inputs.video,
        read_sources(*sources),
        get_video_settings(values),
        only_with_person=values["only_with_person"],
        threads=snakemake.threads,
        progress=progress(snakemake, "frame"),
    )
    write_frames(snakemake.output[0], frames, provenance)
    write_text(snakemake.log.size_px, "{} {}\n".format(*frames.header.crop.size))
