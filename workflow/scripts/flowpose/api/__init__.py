"""The public API: the stages for one video, chained without Snakemake."""
