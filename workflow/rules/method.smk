# The method: the first flow, the pose refined against it, and the flow adapted with the pose as a guide.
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
    """The flow by Dense Inverse Search (DIS), which needs no network."""
    input:
        frames=result("frames.h5"),
    output:
        kept("flows", f"{CACHE}/flow_0{WINDOW}.h5"),
    log:
        f"{LOGS}/flow_0{WINDOW}.log",
    benchmark:
        f"{LOGS}/flow_0{WINDOW}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.sequence_pattern(lambda flow: flow["model"] == DIS_MODEL),
    conda:
        ENVIRONMENT
    threads: 4
    params:
        code=code_digest("estimate_dis_flow.py"),
    script:
        "../scripts/estimate_dis_flow.py"


rule flow_initial:
    """RAFT's flow before any finetuning."""
    input:
        frames=result("frames.h5"),
        weights=raft_weights,
    output:
        kept("flows", f"{CACHE}/flow_0{WINDOW}.h5"),
    log:
        f"{LOGS}/flow_0{WINDOW}.log",
    benchmark:
        f"{LOGS}/flow_0{WINDOW}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.sequence_pattern(lambda flow: flow["model"] != DIS_MODEL),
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
        f"{CACHE}/pose_{{cycle}}.h5",
    log:
        f"{LOGS}/pose_{{cycle}}.log",
    benchmark:
        f"{LOGS}/pose_{{cycle}}.benchmark.tsv"
    priority: POSE_PRIORITY
    conda:
        refinement_environment
    resources:
        mem_mb=lambda w, input, attempt: attempt * (1000 + input.size_mb // 2),
    params:
        settings=refinement,
        compact=stores_compactly,
        content=lambda w: content(depth_network(w)),
        module=lambda w: sequence(w).module("refine"),
        code=lambda w: code_digest("refine_pose.py", sequence(w).module("refine")),
    script:
        "../scripts/refine_pose.py"


rule crops:
    """Zoomed crops of the person, from the video's own pixels."""
    input:
        video=video,
        pose=result("pose_0.h5"),
    output:
        kept("frames", f"{CACHE}/crops.h5"),
    log:
        f"{LOGS}/crops.log",
    benchmark:
        f"{LOGS}/crops.benchmark.tsv"
    conda:
        ENVIRONMENT
    params:
        video=lambda w: sequence(w).entry["video"],
        fps=lambda w: sequence(w).entry["fps"],
        content=lambda w: content(video(w)),
        code=code_digest("extract_crops.py"),
    script:
        "../scripts/extract_crops.py"


rule flow_fast_adapted:
    """The DIS flow, estimated again on the crops with the pose as a guide."""
    input:
        unpack(guide_files),
    output:
        kept("flows", f"{CACHE}/flow_{{cycle}}{WINDOW}.h5"),
    log:
        f"{LOGS}/flow_{{cycle}}{WINDOW}.log",
    benchmark:
        f"{LOGS}/flow_{{cycle}}{WINDOW}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.sequence_pattern(lambda flow: flow["model"] == DIS_MODEL),
    conda:
        ENVIRONMENT
    threads: 4
    params:
        code=code_digest("adapt_dis_flow.py"),
    script:
        "../scripts/adapt_dis_flow.py"


rule flow_adapted:
    """RAFT's flow, estimated again on the crops with the pose as a guide."""
    input:
        unpack(guide_files),
        weights=raft_weights,
    output:
        kept("flows", f"{CACHE}/flow_{{cycle}}{WINDOW}.h5"),
    log:
        f"{LOGS}/flow_{{cycle}}{WINDOW}.log",
    benchmark:
        f"{LOGS}/flow_{{cycle}}{WINDOW}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.sequence_pattern(
            lambda flow: flow["model"] != DIS_MODEL and flow["adaptation"] == "fuse"
        ),
    conda:
        TORCH_ENVIRONMENT
    threads: 4
    resources:
        gpu=FLOW_GPUS,
        mem_mb=raft_mem_mb,
    params:
        flow=lambda w: first_flow_settings(sequence(w).config),
        code=code_digest("adapt_flow.py"),
    script:
        "../scripts/adapt_flow.py"


rule flow_finetuned:
    """RAFT's flow, adapted to the pose; and RAFT finetuned with that flow as its target."""
    input:
        unpack(guide_files),
        weights=raft_weights,
    output:
        kept(
            "flows",
            multiext(f"{CACHE}/flow_{{cycle}}{WINDOW}", flow=".h5", weights=".pt"),
        ),
    log:
        f"{LOGS}/flow_{{cycle}}{WINDOW}.log",
    benchmark:
        f"{LOGS}/flow_{{cycle}}{WINDOW}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.sequence_pattern(
            lambda flow: flow["adaptation"] in ("finetune", "finetune_all"),
            mode="default",
        ),
    conda:
        TORCH_ENVIRONMENT
    threads: 4
    resources:
        gpu=FLOW_GPUS,
        mem_mb=raft_mem_mb,
    params:
        flow=lambda w: sequence(w).config["flow"],
        code=code_digest("finetune_flow.py"),
    script:
        "../scripts/finetune_flow.py"


rule flow_paper:
    """The paper's finetuning: all of RAFT, toward the motion of the pose of the cycle before."""
    input:
        frames=result("frames.h5"),
        weights=raft_weights,
        pose=lambda w: sequence(w).pose(int(w.cycle) - 1),
    output:
        kept("flows", multiext(f"{CACHE}/flow_{{cycle}}", flow=".h5", weights=".pt")),
    log:
        f"{LOGS}/flow_{{cycle}}.log",
    benchmark:
        f"{LOGS}/flow_{{cycle}}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.sequence_pattern(mode="paper"),
    conda:
        TORCH_ENVIRONMENT
    threads: 4
    resources:
        gpu=FLOW_GPUS,
        mem_mb=raft_mem_mb,
    params:
        flow=lambda w: sequence(w).config["flow"],
        content=lambda w: content(raft_weights(w)),
        code=code_digest("finetune_paper.py"),
    script:
        "../scripts/finetune_paper.py"


if WINDOW:

    rule flow_joined:
        """The flow of all windows, blended where they overlap."""
        input:
            frames=result("frames.h5"),
            windows=[f"{CACHE}/flow_{{cycle}}{window}.h5" for window in WINDOWS],
        output:
            kept("flows", f"{CACHE}/flow_{{cycle}}.h5"),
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
