# The three steps of the paper: estimate the flow, finetune the network, and refine the pose.
# Our method takes the same steps with stages of its own; method.smk has what it adds.
# flowpose/pipeline.py says which stage makes each result, and which flow, pose and weights it reads.

# Our first flow does not read the estimates, so that other estimates do not repeat it.
estimate_for_flow = lambda name: lambda w: (
    [] if step(w, "{flow}").stage == "estimate_flow" else sequence(w).file(name)
)


rule estimate_flow:
    """The flow of the network, before or after a finetuning; or that of `dis`, or of a folder."""
    input:
        large("{flow}"),
        unpack(step_inputs("{flow}")),
        int8=lambda w: step(w, "{flow}").int8_file(),
        frames=result("frames"),
        estimate=estimate_for_flow("pose_0"),
        keypoints=estimate_for_flow("keypoints"),
    output:
        kept("flow", f"{CACHE}/{{flow}}{WINDOW}.h5"),
    log:
        f"{LOGS}/estimate_flow.{{flow}}{WINDOW}.log",
    benchmark:
        f"{LOGS}/estimate_flow.{{flow}}{WINDOW}.benchmark.tsv"
    wildcard_constraints:
        flow=r"(?:network_)?flow_\d+",
    priority: in_order
    conda:
        lambda w: environment(step(w, "{flow}").environment)
    threads: 4
    resources:
        raft_slots=1,
        gpu=lambda w: GPUS * step(w, "{flow}").runs_network,
        mem_mb=lambda w, input, attempt: attempt
        * step(w, "{flow}").memory_mb(input.frames, GPUS),
    params:
        stage=lambda w: step(w, "{flow}").stage,
        settings=lambda w: step(w, "{flow}").settings,
        device=lambda w: step(w, "{flow}").device(GPUS),
        content=content(step_inputs("{flow}")),
        code=lambda w: step(w, "{flow}").code,
        has_true_flow=lambda w: sequence(w).is_paper and sequence(w).has_true_flow,
    script:
        "../scripts/{params.stage}.py"


rule finetune_raft:
    """A checkpoint of the network that has learned the motion of the pose, or our adapted flow."""
    input:
        large("raft_{cycle}"),
        unpack(step_inputs("raft_{cycle}")),
        frames=result("frames"),
    output:
        # Never deleted: with these 21 MB, a deleted flow is estimated again without a finetuning.
        weights=f"{CACHE}/raft_{{cycle}}.pt",
        loss=f"{CACHE}/raft_{{cycle}}.h5",
    log:
        f"{LOGS}/finetune_raft.{{cycle}}.log",
        loss=f"{CACHE}/raft_{{cycle}}.loss.csv",
    benchmark:
        f"{LOGS}/finetune_raft.{{cycle}}.benchmark.tsv"
    priority: in_order
    conda:
        lambda w: environment(step(w, "raft_{cycle}").environment)
    threads: 4
    resources:
        raft_slots=1,
        gpu=GPUS,
        mem_mb=lambda w, input, attempt: attempt
        * step(w, "raft_{cycle}").memory_mb(input.frames, GPUS),
    params:
        stage=lambda w: step(w, "raft_{cycle}").stage,
        settings=lambda w: step(w, "raft_{cycle}").settings,
        device=lambda w: step(w, "raft_{cycle}").device(GPUS),
        content=content(step_inputs("raft_{cycle}")),
        code=lambda w: step(w, "raft_{cycle}").code,
    script:
        "../scripts/{params.stage}.py"


rule refine_pose:
    """The estimated pose, refined against a flow."""
    input:
        unpack(step_inputs("pose_{cycle}")),
        estimate=result("pose_0"),
        keypoints=result("keypoints"),
        network=depth_network,
    output:
        f"{CACHE}/pose_{{cycle}}.h5",
    log:
        f"{LOGS}/refine_pose.{{cycle}}.log",
    benchmark:
        f"{LOGS}/refine_pose.{{cycle}}.benchmark.tsv"
    priority: POSE_PRIORITY
    conda:
        lambda w: environment(step(w, "pose_{cycle}").environment)
    resources:
        mem_mb=lambda w, input, attempt: attempt * (1000 + input.size_mb // 2),
    params:
        stage=lambda w: step(w, "pose_{cycle}").stage,
        settings=lambda w: step(w, "pose_{cycle}").settings,
        content=content(depth_network),
        code=lambda w: step(w, "pose_{cycle}").code,
    script:
        "../scripts/{params.stage}.py"


if WINDOW:

    rule join_flow:
        """The flow of all windows."""
        input:
            [f"{CACHE}/{{flow}}{window}.h5" for window in WINDOWS],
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
            code=code_digest("join_flow.py"),
        script:
            "../scripts/join_flow.py"
