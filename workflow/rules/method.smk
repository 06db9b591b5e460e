# The method: the first flow, the pose refined against it, and the flow adapted to the motion of the pose.
# A cycle begins with its pose. In mode: paper, it begins with its flow.

# GPUs of a flow job. On a cluster, the profile sets this resource.
FLOW_GPUS = int(
    config["device"] == "cuda"
    or (config["device"] == "auto" and shutil.which("nvidia-smi") is not None)
)

# For a long video, `windows` divides the jobs of the flow: flow_0.2_of_9.h5 is a part of flow_0.h5.
WINDOWS = [f".{n + 1}_of_{config['windows']}" for n in range(config["windows"])]
WINDOW = "{window}" if len(WINDOWS) > 1 else ""


rule flow_fast:
    """The flow without a network."""
    input:
        frames=result("frames.h5"),
    output:
        kept("flows", f"{RESULTS}/flow_0{WINDOW}.h5"),
    log:
        f"{LOGS}/flow_0{WINDOW}.log",
    benchmark:
        f"{LOGS}/flow_0{WINDOW}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.with_flow(lambda flow: flow["model"] == FAST),
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    threads: 4
    params:
        code=code_digest("estimate_fast_flow.py"),
    script:
        "../scripts/estimate_fast_flow.py"


# With `pose_first`, if flow_0.h5 is RAFT's.
use rule flow_fast as flow_for_pose with:
    output:
        kept("flows", f"{RESULTS}/flow_fast.h5"),
    log:
        f"{LOGS}/flow_fast.log",
    benchmark:
        f"{LOGS}/flow_fast.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.with_flow(lambda flow: flow["model"] != FAST),


rule flow_initial:
    """RAFT's flow before any finetuning."""
    input:
        frames=result("frames.h5"),
        weights=raft_weights,
    output:
        kept("flows", f"{RESULTS}/flow_0{WINDOW}.h5"),
    log:
        f"{LOGS}/flow_0{WINDOW}.log",
    benchmark:
        f"{LOGS}/flow_0{WINDOW}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.with_flow(lambda flow: flow["model"] != FAST),
    conda:
        TORCH_ENVIRONMENT
    threads: 4
    resources:
        gpu=FLOW_GPUS,
        mem_mb=raft_mem_mb,
    params:
        flow=lambda w: first_flow_settings(sequence(w).config),
        lossless=is_paper,
        module=lambda w: sequence(w).module("estimate_flow"),
        content=lambda w: content(raft_weights(w)),
        code=lambda w: code_digest(
            "estimate_flow.py", sequence(w).module("estimate_flow")
        ),
    script:
        "../scripts/estimate_flow.py"


rule pose_refined:
    """The estimated pose, repaired and refined against a flow."""
    input:
        pose=result("pose_0.h5"),
        keypoints=result("keypoints.h5"),
        network=depth_network,
        flow=lambda w: sequence(w).flow_for_pose(int(w.cycle)),
    output:
        f"{RESULTS}/pose_{{cycle}}.h5",
    log:
        f"{LOGS}/pose_{{cycle}}.log",
    benchmark:
        f"{LOGS}/pose_{{cycle}}.benchmark.tsv"
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    resources:
        mem_mb=lambda w, input, attempt: attempt * (1000 + input.size_mb // 2),
    params:
        settings=refinement,
        content=lambda w: content(depth_network(w)),
        module=lambda w: sequence(w).module("refine"),
        code=lambda w: code_digest("refine_pose.py", sequence(w).module("refine")),
    script:
        "../scripts/refine_pose.py"


rule flow_composed:
    """The flow of the cycle before, in which the person moves as the pose does."""
    input:
        flow=lambda w: sequence(w).flow(int(w.cycle) - 1),
        pose=lambda w: sequence(w).pose(int(w.cycle)),
    output:
        kept("flows", f"{RESULTS}/flow_{{cycle}}{WINDOW}.h5"),
    log:
        f"{LOGS}/flow_{{cycle}}{WINDOW}.log",
    benchmark:
        f"{LOGS}/flow_{{cycle}}{WINDOW}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.with_flow(lambda flow: flow["adaptation"] == "fuse"),
    conda:
        ENVIRONMENT
    params:
        code=code_digest("compose_flow.py"),
    script:
        "../scripts/compose_flow.py"


rule flow_finetuned:
    """RAFT finetuned toward the motion of a pose, from the weights of the cycle before."""
    input:
        frames=result("frames.h5"),
        weights=raft_weights,
        flow=lambda w: sequence(w).flow(int(w.cycle) - 1),
        pose=lambda w: sequence(w).pose(int(w.cycle) - (1 if is_paper(w) else 0)),
    output:
        kept(
            "flows",
            multiext(f"{RESULTS}/flow_{{cycle}}{WINDOW}", flow=".h5", weights=".pt"),
        ),
    log:
        f"{LOGS}/flow_{{cycle}}{WINDOW}.log",
    benchmark:
        f"{LOGS}/flow_{{cycle}}{WINDOW}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.with_flow(lambda flow: flow["adaptation"] != "fuse"),
    conda:
        TORCH_ENVIRONMENT
    threads: 4
    resources:
        gpu=FLOW_GPUS,
        mem_mb=raft_mem_mb,
    params:
        flow=lambda w: sequence(w).config["flow"],
        lossless=is_paper,
        module=lambda w: sequence(w).module("adapt"),
        code=lambda w: code_digest("finetune_flow.py", sequence(w).module("adapt")),
    script:
        "../scripts/finetune_flow.py"


if WINDOW:

    rule flow_joined:
        """The flow of all windows, blended where they overlap."""
        input:
            frames=result("frames.h5"),
            windows=[f"{RESULTS}/flow_{{cycle}}{window}.h5" for window in WINDOWS],
        output:
            kept("flows", f"{RESULTS}/flow_{{cycle}}.h5"),
        log:
            f"{LOGS}/flow_{{cycle}}.log",
        wildcard_constraints:
            cycle=r"\d+",
        priority: POSE_PRIORITY
        conda:
            ENVIRONMENT
        params:
            windows=WINDOWS,
            code=code_digest("join_flows.py"),
        script:
            "../scripts/join_flows.py"
