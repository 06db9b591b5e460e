# What our method adds to the steps of paper.smk: it adapts the flow to the pose, on zoomed crops.
# flowpose/pipeline.py lists all inputs of the flows, and planning/sequence_jobs.py the others.
from flowpose._utils.memory import PROCESS_MB

ADAPTED_FLOW = f"{CACHE}/flow_{{cycle}}.h5"
INT8 = f"{TABLES}{{folder}}/{{checkpoint}}.int8.h5"


rule extract_crops:
    """Zoomed crops of the person, from the video's own pixels."""
    input:
        inputs_of(f"{CACHE}/crops.h5"),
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
        **key_and_settings(f"{CACHE}/crops.h5"),
    script:
        "../scripts/extract_crops.py"


rule adapt_flow:
    """The flow, estimated again on the crops with the pose as a guide.

    Reads crops.h5, pose_0.h5, pose_k.h5, flow_{k-1}.h5 and the newest weights. Writes flow_k.h5.
    """
    input:
        inputs_of(ADAPTED_FLOW),
    output:
        kept("flow", ADAPTED_FLOW),
    log:
        f"{LOGS}/adapt_flow.{{cycle}}.log",
    benchmark:
        f"{LOGS}/flow_{{cycle}}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.sequence_pattern("adapt_flow"),
    priority: in_order
    conda:
        environment_of(ADAPTED_FLOW)
    threads: 4
    resources:
        data_check_lock=1,
        gpu=gpus_of(ADAPTED_FLOW),
        mem_mb=memory_of(ADAPTED_FLOW, "crops"),
    params:
        **key_and_settings(ADAPTED_FLOW),
    script:
        "../scripts/adapt_flow.py"


rule import_flow:
    """The first flow from a folder of files, with `flow.model: folder:PATH`."""
    input:
        inputs_of(f"{CACHE}/flow_0.h5"),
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
    params:
        **key_and_settings(f"{CACHE}/flow_0.h5"),
    script:
        "../scripts/import_flow.py"


# In the variants that have their stages, these two rules make the files of `estimate_flow`.
ruleorder: import_flow > adapt_flow > estimate_flow


rule compile_raft:
    """A checkpoint of RAFT in int8: `flow.weights` for all sequences, or one's finetuned weights."""
    input:
        inputs_of(INT8),
    output:
        INT8,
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
        **key_and_settings(INT8),
    script:
        "../scripts/compile_raft.py"
