# What our method adds to the steps of paper.smk: it adapts the flow to the pose, on zoomed crops.
include: "functions/method.smk"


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


rule adapt_flow:
    """The flow, estimated again on the crops with the pose as a guide."""
    input:
        unpack(newest_weights),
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
        int8=adapts_in_int8,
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
