# What our method adds to the steps of paper.smk: it adapts the flow to the pose, on zoomed crops.
from flowpose._utils.memory import PROCESS_MB
from planning.code_digest import digest_value


rule extract_crops:
    """Zoomed crops of the person, from the video's own pixels. All cycles have the same ones."""
    input:
        video=video,
        estimate=shared("pose_0.h5"),
        settings=settings_file(),
    output:
        kept("crops", f"{CACHE}/crops.h5"),
    log:
        f"{LOGS}/extract_crops.log",
    benchmark:
        f"{LOGS}/crops.benchmark.tsv"
    priority: in_order
    conda:
        ENVIRONMENT
    params:
        fps=setting("fps"),
    script:
        "../scripts/extract_crops.py"


def crop_estimator(wildcards):
    return sequence_of(wildcards).settings.flow.for_crops


def network_of_crops(wildcards):
    """It has the newest weights."""
    sequence = sequence_of(wildcards)
    is_finetuned = sequence.settings.flow.adaptation == "finetune"
    cycle = int(wildcards.cycle) - 1 if is_finetuned else 0
    return network_after(sequence, cycle, crop_estimator(wildcards))


def previous_flow(wildcards):
    return flow_after(sequence_of(wildcards), int(wildcards.cycle) - 1)


def code_of_adaptation(script, wildcards):
    kind = crop_estimator(wildcards).kind
    return digest_flow_code(script, "adapt_flow", kind, dataset.uses_conda)


rule adapt_flow:
    """The flow, estimated again on the crops with the pose as a guide."""
    input:
        unpack(network_of_crops),
        crops=shared("crops.h5"),
        estimate=shared("pose_0.h5"),
        pose=shared("pose_{cycle}.h5"),
        flow=previous_flow,
        settings=settings_file(code_of_adaptation),
    output:
        kept("flow", f"{CACHE}/flow_{{cycle}}.h5"),
    log:
        f"{LOGS}/adapt_flow.{{cycle}}.log",
    benchmark:
        f"{LOGS}/flow_{{cycle}}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.sequence_pattern("adapt_flow"),
    priority: in_order
    conda:
        lambda wildcards: f"../../envs/{crop_estimator(wildcards).kind.environment}.yaml"
    threads: 4
    resources:
        data_check_lock=1,
        gpu=gpus_of_flow,
        mem_mb=memory_of_flow,
    params:
        flow=lambda wildcards: describe_estimator(crop_estimator(wildcards)),
    script:
        "../scripts/adapt_flow.py"


rule import_flow:
    """The first flow from a folder of files, with `flow.model: folder:PATH`."""
    input:
        estimate=shared("pose_0.h5"),
        folder=lambda wildcards: given(sequence_of(wildcards).flow_folder),
        settings=settings_file(),
    output:
        kept("flow", f"{CACHE}/flow_0.h5"),
    log:
        f"{LOGS}/import_flow.log",
    benchmark:
        f"{LOGS}/flow_0.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.sequence_pattern("import_flow"),
    priority: in_order
    conda:
        ENVIRONMENT
    script:
        "../scripts/import_flow.py"


# In the variants that have their stages, these two rules make the files of `estimate_flow`.
ruleorder: import_flow > adapt_flow > estimate_flow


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
    return next(item for item in sequences if wildcards.checkpoint in int8_after(item, 0))


def compiled_weights(wildcards):
    cycle = int(wildcards.checkpoint.removeprefix("weights_").partition(".")[0])
    return weights_after(compiled_sequence(wildcards), cycle)


rule compile_raft:
    """A checkpoint of RAFT in int8: `flow.weights` for all sequences, or one's finetuned weights."""
    input:
        weights=compiled_weights,
        settings=settings_file(),
    output:
        f"{TABLES}{{folder}}/{{checkpoint}}.int8.h5",
    log:
        f"{FOLDER}/logs/{DATASET}{{folder}}/compile_raft.{{checkpoint}}.log",
    wildcard_constraints:
        folder="(/.+)?",
        checkpoint=r"weights_\d+(\.[0-9a-f]+)?",
    conda:
        TORCH_ENVIRONMENT
    resources:
        mem_mb=lambda wildcards, attempt: attempt * PROCESS_MB,
    params:
        flow=lambda wildcards: {"model": compiled_sequence(wildcards).settings.flow.network.model},
    script:
        "../scripts/compile_raft.py"
