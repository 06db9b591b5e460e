"""Download a checkpoint of ptlflow by its name."""

from pathlib import Path

from jobs import job
from flowpose.flow.networks.ptlflow_models import download_checkpoint

with job(snakemake):
    wildcards = snakemake.wildcards
    download_checkpoint(wildcards.model, wildcards.checkpoint, Path(snakemake.output[0]))
