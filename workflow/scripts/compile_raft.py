"""Compile a checkpoint of RAFT to int8."""

from jobs import job
from flowpose.stages.compile_raft import compile_raft
from flowpose.storage.int8_file import write_int8_raft

with job(snakemake) as provenance:
    int8 = compile_raft(snakemake.input.weights, snakemake.params.flow["model"])
    write_int8_raft(snakemake.output[0], int8, provenance)
