# What the rules of ../method.smk call.
from flowpose._utils.memory import PROCESS_MB
from planning.code_digest import digest_value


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


def code_of_adaptation(script, wildcards):
    kind = crop_estimator(wildcards).kind
    return digest_flow_code(script, "adapt_flow", kind, dataset.uses_conda)


def int8_after(sequence, cycle):
    """The result of `compile_raft`. All sequences with the same `flow.weights` share the first one."""
    if cycle == 0:
        return f"{TABLES}/weights_0.{digest_value(sequence.settings.flow.weights)}.int8.h5"
    return locate(sequence, f"weights_{cycle}.int8.h5")


def compiled_sequence(wildcards):
    """The sequence whose weights are compiled. For `flow.weights`, it is any that has them."""
    if wildcards.folder:
        return dataset.sequence(wildcards.folder.removesuffix(dataset.cache))
    sequences = (dataset.sequence(f"{name}/any") for name in dataset.variants)
    sequences = (item for item in sequences if item.settings.flow.network)
    return next(item for item in sequences if wildcards.checkpoint in int8_after(item, 0))


def compiled_weights(wildcards):
    cycle = int(wildcards.checkpoint.removeprefix("weights_").partition(".")[0])
    return weights_after(compiled_sequence(wildcards), cycle)
