"""Rule small_frames: the frames of a sequence as small JPEGs."""

from jobs import job, progress
from flowpose.viz.previews import write_small_frames

with job(snakemake) as provenance:
    write_small_frames(
        snakemake.output[0],
        snakemake.input.frames,
        provenance,
        progress(snakemake, "frame"),
    )
