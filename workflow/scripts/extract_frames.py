"""Decode, crop and scale the frames that are used."""

from jobs import get_source, get_video_settings, job, progress
from flowpose.pose.sources import read_sources
from flowpose.stages.extract_frames import extract_frames
from flowpose.storage.atomic import write_text
from flowpose.video.frame_extraction import write_frames

with job(snakemake) as provenance:
    inputs, params = snakemake.input, snakemake.params
    sources = [get_source(inputs, kind, params.estimates) for kind in ("pose", "keypoints")]
    frames = extract_frames(
        inputs.video,
        read_sources(*sources),
        get_video_settings(params),
        only_with_person=params.only_with_person,
        fixed_crop=params.fixed_crop,
        threads=snakemake.threads,
        progress=progress(snakemake, "frame"),
    )
    write_frames(snakemake.output[0], frames, provenance)
    write_text(snakemake.log.size_px, "{} {}\n".format(*frames.header.crop.size))
