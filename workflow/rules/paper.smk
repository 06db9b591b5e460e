# The three steps of the paper: estimate the flow, finetune the network, and refine the pose.
# Our method takes the same steps with stages of its own; method.smk has what it adds.
#
# Cycle k of the paper's method:  weights_k.pt -> flow_k.h5 -> pose_k.h5
# Cycle k of our method:          pose_k.h5 -> flow_k.h5 (-> weights_k.pt -> network_flow_k.h5)
include: "functions/paper.smk"


rule estimate_flow:
    """The flow of `flow.model`, before or after a finetuning.

    In our method, `adapt_flow` makes flow_k.h5 for k > 0, and this rule makes network_flow_k.h5.
    """
    input:
        unpack(weights_of_cycle),
        unpack(estimate_in_exact_mode),
        frames=shared("frames.h5"),
        flow=continued_flow,
        settings=settings_file(code_of_flow),
    output:
        kept("flow", f"{CACHE}/{{flow}}.h5"),
    log:
        f"{LOGS}/estimate_flow.{{flow}}.log",
    benchmark:
        f"{LOGS}/{{flow}}.benchmark.tsv"
    wildcard_constraints:
        flow=r"(?:network_)?flow_\d+",
    priority: in_order
    conda:
        by_sequence(environment_of_flow)
    threads: 4
    resources:
        data_check_lock=1,
        gpu=gpus_of_flow,
        mem_mb=memory_of_flow,
    params:
        flow=lambda wildcards: describe_estimator(sequence_of(wildcards).settings.flow),
        is_exact=is_exact,
        rounds_background=rounds_background,
        backward=needs_backward_flow,
        int8=estimates_in_int8,
        encodings=encodings_of_flow,
        deletes_encodings=is_last_flow,
    script:
        "../scripts/estimate_flow.py"


rule finetune:
    """Train the network on one sequence.

    Each training is kept in results/checkpoints, under a fingerprint of what was trained. If it is
    there already, this job only copies the weights, or continues after the last epoch.
    """
    input:
        frames=shared("frames.h5"),
        weights=previous_weights,
        pose=drawn_pose,
        flow=flow_to_learn,
        settings=settings_file(code_of_finetuning),
    output:
        weights=f"{CACHE}/weights_{{cycle}}.pt",
        loss=f"{CACHE}/weights_{{cycle}}.h5",
    log:
        f"{LOGS}/finetune.{{cycle}}.log",
        loss=f"{CACHE}/weights_{{cycle}}.loss.csv",
    benchmark:
        f"{LOGS}/weights_{{cycle}}.benchmark.tsv"
    wildcard_constraints:
        sequence=dataset.sequence_pattern("finetune"),
    priority: in_order
    conda:
        by_sequence(environment_of_flow)
    threads: 4
    resources:
        data_check_lock=1,
        gpu=GPUS,
        mem_mb=memory_of_finetuning,
    params:
        mode=setting("mode"),
        flow=trained_network,
        finetuning=setting("finetuning"),
        encodings=encodings_of_finetuning,
        deletes_encodings=lambda wildcards, output: not sequence_of(wildcards).is_paper,
    script:
        "../scripts/finetune.py"


rule refine_pose:
    """The estimated pose, refined against a flow. Each cycle starts from the first estimate."""
    input:
        estimate=shared("pose_0.h5"),
        keypoints=shared("keypoints.h5"),
        flow=guiding_flow,
        network=depth_network,
        settings=settings_file(code_of_refinement),
    output:
        f"{CACHE}/pose_{{cycle}}.h5",
    log:
        f"{LOGS}/refine_pose.{{cycle}}.log",
    benchmark:
        f"{LOGS}/pose_{{cycle}}.benchmark.tsv"
    priority: POSE_PRIORITY
    conda:
        by_sequence(environment_of_refinement)
    resources:
        mem_mb=memory_of_refinement,
    params:
        mode=setting("mode"),
        paper=setting("paper"),
        pose=setting("pose"),
        height=setting("height"),
    script:
        "../scripts/refine_pose.py"
