"""Rule frames: decode, crop and scale the frames that are used."""

from pathlib import Path

from jobs import job, progress
from flowpose.io.atomic import write_text
from flowpose.io.frames_file import read_header
from flowpose.io.video.frame_extraction import extract_frames
from frame_choice import choose_frames

with job(snakemake) as provenance:
    params = snakemake.params
    settings, crop = choose_frames(params.choice)
    extract_frames(
        snakemake.output[0],
        params.video,
        provenance,
        settings,
        crop=crop,
        fps=params.fps,
        jpeg=params.jpeg,
        progress=progress(snakemake, "frame"),
    )
    # The memory that flow jobs reserve depends on this size.
    width, height = read_header(snakemake.output[0]).view.size
    write_text(Path(snakemake.log[0]).with_suffix(".size"), f"{width} {height}\n")
