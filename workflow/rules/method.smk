# The method: the first flow, the pose refined against it, and the flow adapted to the motion of the pose.
# A cycle begins with its pose. In mode reference, it begins with its flow.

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
    wildcard_constraints:
        sequence=of_variants(lambda config: config["flow"]["model"] == FAST),
    conda:
        ENVIRONMENT
    threads: 4
    params:
        code=code_digest("estimate_fast_flow.py"),
    script:
        "../scripts/estimate_fast_flow.py"


rule flow_initial:
    """RAFT's flow before any finetuning."""
    input:
        frames=result("frames.h5"),
        weights=weights_of,
    output:
        kept("flows", f"{RESULTS}/flow_0{WINDOW}.h5"),
    log:
        f"{LOGS}/flow_0{WINDOW}.log",
    wildcard_constraints:
        sequence=of_variants(lambda config: config["flow"]["model"] != FAST),
    conda:
        ENVIRONMENT
    threads: 4
    resources:
        gpu=FLOW_GPUS,
        mem_mb=lambda wildcards, input, attempt: (
            attempt * flow_job_mb(input.frames, "none", gpu=FLOW_GPUS > 0)
        ),
    params:
        flow=lambda wildcards: {
            key: settings(wildcards)["flow"][key] for key in OF_FIRST_FLOW
        },
        lossless=is_reference,
        module=module_of("estimate_flow"),
        content=content_of(weights_of),
        code=code_of_step("estimate_flow.py", "estimate_flow"),
    script:
        "../scripts/estimate_flow.py"


rule pose_refined:
    """The estimated pose, repaired and refined against a flow."""
    input:
        pose=result("pose_0.h5"),
        keypoints=result("keypoints.h5"),
        network=network_of,
        flow=in_cycle(flow_of, before=lambda config: config["mode"] != "reference"),
    output:
        f"{RESULTS}/pose_{{cycle}}.h5",
    log:
        f"{LOGS}/pose_{{cycle}}.log",
    conda:
        ENVIRONMENT
    resources:
        mem_mb=lambda wildcards, input, attempt: attempt * (1000 + input.size_mb // 2),
    params:
        settings=refinement,
        content=content_of(network_of),
        module=module_of("refine"),
        code=code_of_step("refine_pose.py", "refine"),
    script:
        "../scripts/refine_pose.py"


rule flow_composed:
    """The flow of the cycle before, in which the person moves as the pose does."""
    input:
        flow=in_cycle(flow_of, before=lambda config: 1),
        pose=in_cycle(pose_of),
    output:
        kept("flows", f"{RESULTS}/flow_{{cycle}}{WINDOW}.h5"),
    log:
        f"{LOGS}/flow_{{cycle}}{WINDOW}.log",
    wildcard_constraints:
        sequence=of_variants(lambda config: config["flow"]["adaptation"] == "fuse"),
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
        weights=lambda wildcards: (
            weights_of(wildcards)
            if wildcards.cycle == "1"
            else f"{RESULTS}/flow_{int(wildcards.cycle) - 1}{WINDOW}.pt".format(
                **wildcards
            )
        ),
        flow=in_cycle(flow_of, before=lambda config: 1),
        pose=in_cycle(pose_of, before=lambda config: config["mode"] == "reference"),
    output:
        kept(
            "flows",
            multiext(f"{RESULTS}/flow_{{cycle}}{WINDOW}", flow=".h5", weights=".pt"),
        ),
    log:
        f"{LOGS}/flow_{{cycle}}{WINDOW}.log",
    wildcard_constraints:
        sequence=of_variants(lambda config: config["flow"]["adaptation"] != "fuse"),
    conda:
        ENVIRONMENT
    threads: 4
    resources:
        gpu=FLOW_GPUS,
        mem_mb=lambda wildcards, input, attempt: (
            attempt
            * flow_job_mb(input.frames, adaptation(wildcards), gpu=FLOW_GPUS > 0)
        ),
    params:
        flow=lambda wildcards: settings(wildcards)["flow"],
        lossless=is_reference,
        module=module_of("adapt"),
        code=code_of_step("finetune_flow.py", "adapt"),
    script:
        "../scripts/finetune_flow.py"


if WINDOW:

    rule flow_joined:
        """The flow of all windows, blended where they overlap."""
        input:
            frames=result("frames.h5"),
            windows=expand(
                f"{RESULTS}/flow_{{cycle}}{WINDOW}.h5",
                window=WINDOWS,
                allow_missing=True,
            ),
        output:
            kept("flows", f"{RESULTS}/flow_{{cycle}}.h5"),
        log:
            f"{LOGS}/flow_{{cycle}}.log",
        wildcard_constraints:
            cycle=r"\d+",
        conda:
            ENVIRONMENT
        params:
            windows=WINDOWS,
            code=code_digest("join_flows.py"),
        script:
            "../scripts/join_flows.py"
