"""Store the frames of a sequence as small JPEGs."""

from jobs import job, progress
from flowpose.viz.previews import shrink_frames

with job(snakemake) as provenance:
    shrink_frames(
        snakemake.output[0],
        snakemake.input.frames,
        provenance,
        progress(snakemake, "frame"),
    )
