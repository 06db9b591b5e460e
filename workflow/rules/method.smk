# What our method adds to the steps of paper.smk: it adapts the flow to the pose, on zoomed crops.
from flowpose._utils.memory import PROCESS_MB
from planning.networks import find_checkpoint

weights_to_compile = lambda w: find_checkpoint(dataset, w.folder, w.checkpoint)[0]


rule extract_crops:
    """Zoomed crops of the person, from the video's own pixels."""
    input:
        large("crops"),
        video=video,
        estimate=result("pose_0"),
    output:
        kept("crops", f"{CACHE}/crops.h5"),
    log:
        f"{LOGS}/extract_crops.log",
    benchmark:
        f"{LOGS}/extract_crops.benchmark.tsv"
    priority: in_order
    conda:
        ENVIRONMENT
    params:
        fps=lambda w: sequence(w).settings.fps,
        content=content(video),
        code=code_digest("extract_crops.py"),
    script:
        "../scripts/extract_crops.py"


rule adapt_flow:
    """The flow, estimated again on the crops with the pose as a guide."""
    input:
        large("flow_{cycle}"),
        unpack(step_inputs("flow_{cycle}")),
        int8=lambda w: step(w, "flow_{cycle}").int8_file(),
        estimate=result("pose_0"),
        crops=result("crops"),
    output:
        kept("flow", f"{CACHE}/flow_{{cycle}}{WINDOW}.h5"),
    log:
        f"{LOGS}/adapt_flow.{{cycle}}{WINDOW}.log",
    benchmark:
        f"{LOGS}/adapt_flow.{{cycle}}{WINDOW}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.sequence_pattern("default"),
    priority: in_order
    conda:
        lambda w: environment(step(w, "flow_{cycle}").environment)
    threads: 4
    resources:
        raft_slots=1,
        gpu=lambda w: GPUS * step(w, "flow_{cycle}").runs_network,
        mem_mb=lambda w, input, attempt: attempt
        * step(w, "flow_{cycle}").memory_mb(input.crops, GPUS),
    params:
        settings=lambda w: step(w, "flow_{cycle}").settings,
        device=lambda w: step(w, "flow_{cycle}").device(GPUS),
        content=content(step_inputs("flow_{cycle}")),
        code=lambda w: step(w, "flow_{cycle}").code,
    script:
        "../scripts/adapt_flow.py"


ruleorder: adapt_flow > estimate_flow


rule compile_raft:
    """A checkpoint of RAFT in int8: `flow.weights` for all sequences, or one's finetuned weights."""
    input:
        weights=weights_to_compile,
    output:
        f"{TABLES}{{folder}}/{{checkpoint}}.int8.h5",
    log:
        f"{FOLDER}/logs/{DATASET}{{folder}}/compile_raft.{{checkpoint}}.log",
    wildcard_constraints:
        folder="(/.+)?",
        checkpoint=r"raft_\d+(\.[0-9a-f]+)?",
    conda:
        TORCH_ENVIRONMENT
    resources:
        mem_mb=lambda w, attempt: attempt * PROCESS_MB,
    params:
        model=lambda w: find_checkpoint(dataset, w.folder, w.checkpoint)[1],
        content=content(weights_to_compile),
        code=code_digest("compile_raft.py"),
    script:
        "../scripts/compile_raft.py"
