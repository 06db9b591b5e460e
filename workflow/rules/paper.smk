# The three steps of the paper: estimate the flow, finetune the network, and refine the pose.
# Our method takes the same steps with stages of its own; method.smk has what it adds.
# flowpose/pipeline.py says which stage makes each result, and which flow, pose and weights it reads.
FLOW = f"{CACHE}/{{flow}}{WINDOW}.h5"
NEW_WEIGHTS = f"{CACHE}/weights_{{cycle}}.new.pt"
POSE = f"{CACHE}/pose_{{cycle}}.h5"
# Snakemake leaves such an output in place while its job runs. It cannot do that in a storage.
replaced = str if dataset.has_storage else update


rule estimate_flow:
    """The flow of the network, before or after a finetuning; or that of `dis`, or of a folder."""
    input:
        inputs_of(FLOW),
    output:
        kept("flow", FLOW),
    log:
        f"{LOGS}/estimate_flow.{{flow}}{WINDOW}.log",
    benchmark:
        f"{LOGS}/{{flow}}{WINDOW}.benchmark.tsv"
    wildcard_constraints:
        flow=r"(?:network_)?flow_\d+",
    priority: in_order
    conda:
        environment_of(FLOW)
    threads: 4
    resources:
        data_check_lock=1,
        gpu=gpus_of(FLOW),
        mem_mb=memory_of(FLOW, "frames"),
    params:
        **key_and_settings(FLOW),
    script:
        "../scripts/{params.script}.py"


rule finetune:
    """A checkpoint of the network that has learned the motion of the pose, or our adapted flow."""
    input:
        inputs_of(NEW_WEIGHTS),
    output:
        weights=temp(NEW_WEIGHTS),
        loss=temp(f"{CACHE}/weights_{{cycle}}.new.h5"),
    log:
        f"{LOGS}/finetune.{{cycle}}.log",
        loss=f"{CACHE}/weights_{{cycle}}.loss.csv",
    benchmark:
        f"{LOGS}/weights_{{cycle}}.new.benchmark.tsv"
    priority: in_order
    conda:
        environment_of(NEW_WEIGHTS)
    threads: 4
    resources:
        data_check_lock=1,
        gpu=GPUS,
        mem_mb=memory_of(NEW_WEIGHTS, "frames"),
    params:
        **key_and_settings(NEW_WEIGHTS),
    script:
        "../scripts/{params.script}.py"


# A rule of its own, because Snakemake deletes the outputs of a job that fails on a cluster.
rule replace_weights:
    """The earlier weights stay until the new ones are complete."""
    input:
        inputs_of(f"{CACHE}/weights_{{cycle}}.pt"),
    output:
        # With these 21 MB, a deleted flow is estimated again without a finetuning.
        weights=replaced(f"{CACHE}/weights_{{cycle}}.pt"),
        loss=replaced(f"{CACHE}/weights_{{cycle}}.h5"),
    log:
        f"{LOGS}/replace_weights.{{cycle}}.log",
    priority: POSE_PRIORITY
    localrule: True
    conda:
        ENVIRONMENT
    params:
        **key_and_settings(f"{CACHE}/weights_{{cycle}}.pt"),
    script:
        "../scripts/replace_weights.py"


rule refine_pose:
    """The estimated pose, refined against a flow."""
    input:
        inputs_of(POSE),
    output:
        POSE,
    log:
        f"{LOGS}/refine_pose.{{cycle}}.log",
    benchmark:
        f"{LOGS}/pose_{{cycle}}.benchmark.tsv"
    priority: POSE_PRIORITY
    conda:
        environment_of(POSE)
    resources:
        mem_mb=lambda w, input, attempt: attempt * (1000 + input.size_mb // 2),
    params:
        **key_and_settings(POSE),
    script:
        "../scripts/{params.script}.py"


if WINDOW:

    rule join_flow:
        """The flow of all windows."""
        input:
            inputs_of(f"{CACHE}/{{flow}}.h5"),
        output:
            kept("flow", f"{CACHE}/{{flow}}.h5"),
        log:
            f"{LOGS}/join_flow.{{flow}}.log",
        wildcard_constraints:
            flow=r"(?:network_)?flow_\d+",
        priority: in_order
        conda:
            ENVIRONMENT
        params:
            **key_and_settings(f"{CACHE}/{{flow}}.h5"),
        script:
            "../scripts/join_flow.py"
