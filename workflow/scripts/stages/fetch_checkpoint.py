"""Download the pretrained weights of a ptlflow model, given by a name such as `things`."""

from pathlib import Path

from running.job import job

from flowpose.flow.networks.ptlflow_models import download_checkpoint

with job(snakemake):
    wildcards = snakemake.wildcards
    download_checkpoint(wildcards.model, wildcards.checkpoint, Path(snakemake.output[0]))
