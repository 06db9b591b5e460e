"""Download pretrained weights of RAFT, given by one of torchvision's names such as `C_T_V1`."""

from pathlib import Path

from running.job import job

from flowpose.flow.networks.raft.weights import download_raft

with job(snakemake):
    wildcards = snakemake.wildcards
    download_raft(wildcards.model, wildcards.checkpoint, Path(snakemake.output[0]))
