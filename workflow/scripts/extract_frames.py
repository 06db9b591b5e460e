"""Decode, crop and scale the frames that are used."""

from jobs import get_source, job, progress
from flowpose.pose.sources import read_sources
from flowpose.settings import VideoSettings
from flowpose.stages.extract_frames import extract_frames
from flowpose.storage.atomic import write_text
from flowpose.video.frame_extraction import write_frames

with job(snakemake) as provenance:
    options = snakemake.params.options
    frames = extract_frames(
        snakemake.input.video,
        read_sources(get_source(snakemake, "pose"), get_source(snakemake, "keypoints")),
        VideoSettings(**snakemake.params.settings),
        only_with_person=options["only_with_person"],
        fixed_crop=options["fixed_crop"],
        threads=snakemake.threads,
        progress=progress(snakemake, "frame"),
    )
    write_frames(snakemake.output[0], frames, provenance)
    write_text(snakemake.log.size_px, "{} {}\n".format(*frames.header.crop.size))
