# What the rules of ../exports.smk call.
from flowpose.exports.writers import POSE_WRITERS
from planning.code_digest import digest_code


def code_of_writer(script, wildcards):
    """Only the module of this format counts."""
    return digest_code(script, POSE_WRITERS[wildcards.export].partition(":")[0])


def last_flow(wildcards):
    sequence = sequence_of(wildcards)
    return flow_after(sequence, sequence.settings.cycles)
