# The three steps of the paper: estimate the flow, finetune the network, and refine the pose.
# Our method takes the same steps with stages of its own; method.smk has what it adds.
# flowpose/pipeline.py lists all inputs of these three rules.
#
# CACHE is results/<dataset>/{sequence}. Below, k is the cycle. pose_0.h5 is the estimated pose, and
# weights_0.pt stands for the file of `flow.weights`. A job runs again only if its key changes: a hash
# of its settings, its code and its inputs. Dates, `device` and the number of cores do not count.
FLOW = f"{CACHE}/{{flow}}.h5"


rule estimate_flow:
    """The flow of `flow.model`, before or after a finetuning.

    Reads frames.h5 and weights_k.pt. The exact mode also reads pose_0.h5 and keypoints.h5,
    to round the flow far from the person. It does not round if the sequence has a true flow.
    Unless `flow.precision` is exact, our method needs RAFT in int8, too: see `compile_raft`.
    Writes flow_k.h5. For k > 0, our method writes network_flow_k.h5, as its flow_k.h5 is the adapted one.
    Its settings are `model`, `iterations` and `precision` of the section `flow`.
    """
    input:
        inputs_of(FLOW),
    output:
        kept("flow", FLOW),
    log:
        f"{LOGS}/estimate_flow.{{flow}}.log",
    benchmark:
        f"{LOGS}/{{flow}}.benchmark.tsv"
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
        "../scripts/estimate_flow.py"


rule finetune:
    """Train the network on one sequence. `replace_weights` then gives the results their final names.

    Reads frames.h5 and weights_{k-1}.pt.
    The paper's method also reads pose_{k-1}.h5, and flow_{k-1}.h5 if BatchNorm is frozen, as in the fast mode.
    Our method also reads flow_k.h5, which is the adapted flow.
    After each epoch, it saves a checkpoint beside its outputs, from which a killed job continues.

    It runs again if one of these changes:
    - an input, such as pose_1.h5 for k = 2 after a change in the section `paper`;
    - the section `finetuning`, or `model`, `iterations` or `precision` of the section `flow`;
    - the code of its stage, of the training loop, of the paper's targets, or of the network.
    Comments, messages, metrics and the true joints do not count. If an earlier job runs again and gives
    the same arrays, this job only reads its checkpoint.
    """
    input:
        inputs_of(f"{CACHE}/weights_{{cycle}}.new.pt"),
    output:
        weights=temp(f"{CACHE}/weights_{{cycle}}.new.pt"),
        loss=temp(f"{CACHE}/weights_{{cycle}}.new.h5"),
    log:
        f"{LOGS}/finetune.{{cycle}}.log",
        loss=f"{CACHE}/weights_{{cycle}}.loss.csv",
    benchmark:
        f"{LOGS}/weights_{{cycle}}.new.benchmark.tsv"
    priority: in_order
    conda:
        environment_of(f"{CACHE}/weights_{{cycle}}.new.pt")
    threads: 4
    resources:
        data_check_lock=1,
        gpu=GPUS,
        mem_mb=memory_of(f"{CACHE}/weights_{{cycle}}.new.pt", "frames"),
    params:
        **key_and_settings(f"{CACHE}/weights_{{cycle}}.new.pt"),
    script:
        "../scripts/finetune.py"


# A rule of its own, because Snakemake deletes the outputs of a job that fails on a cluster.
rule replace_weights:
    """Copy weights_k.new.pt and its losses. The earlier weights stay until the new ones are complete."""
    input:
        inputs_of(f"{CACHE}/weights_{{cycle}}.pt"),
    output:
        # With these 21 MB, a deleted flow is estimated again without a finetuning.
        weights=update(f"{CACHE}/weights_{{cycle}}.pt"),
        loss=update(f"{CACHE}/weights_{{cycle}}.h5"),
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
    """The estimated pose, refined against a flow.

    Reads pose_0.h5 and keypoints.h5.
    The paper's method also reads flow_k.h5. Its settings are the section `paper`.
    Our method also reads flow_{k-1}.h5, unless the sparse flow in keypoints.h5 is used. Its settings are
    the section `pose`, and `height`.
    """
    input:
        inputs_of(f"{CACHE}/pose_{{cycle}}.h5"),
    output:
        f"{CACHE}/pose_{{cycle}}.h5",
    log:
        f"{LOGS}/refine_pose.{{cycle}}.log",
    benchmark:
        f"{LOGS}/pose_{{cycle}}.benchmark.tsv"
    priority: POSE_PRIORITY
    conda:
        environment_of(f"{CACHE}/pose_{{cycle}}.h5")
    resources:
        mem_mb=memory_of_refinement,
    params:
        **key_and_settings(f"{CACHE}/pose_{{cycle}}.h5"),
    script:
        "../scripts/refine_pose.py"
