# What the rules of ../method.smk call.


def crop_estimator(wildcards):
    return sequence_of(wildcards).settings.flow.for_crops


def newest_weights(wildcards):
    """Those of the previous cycle, if there is a finetuning."""
    sequence = sequence_of(wildcards)
    is_finetuned = sequence.settings.flow.adaptation == "finetune"
    cycle = int(wildcards.cycle) - 1 if is_finetuned else 0
    return network_after(sequence, cycle, crop_estimator(wildcards))


def previous_flow(wildcards):
    return flow_after(sequence_of(wildcards), int(wildcards.cycle) - 1)


def adapts_in_int8(wildcards):
    return sequence_of(wildcards).allows_int8 and crop_estimator(wildcards).allows_int8


def code_of_adaptation(script, wildcards):
    kind, int8 = crop_estimator(wildcards).kind, adapts_in_int8(wildcards)
    return digest_flow_code(script, "adapt_flow", kind, dataset.uses_conda, int8=int8)
