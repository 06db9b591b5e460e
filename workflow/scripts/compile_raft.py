"""Compile a checkpoint of RAFT to int8."""

from jobs import job
from flowpose.io.int8_file import write_int8_raft
from flowpose.stages.compile_raft import compile_raft

with job(snakemake) as provenance:
    int8 = compile_raft(snakemake.input.weights, snakemake.params.model)
    write_int8_raft(snakemake.output[0], int8, provenance)
