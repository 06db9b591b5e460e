# The three steps of the paper: estimate the flow, finetune the network, and refine the pose.
# Our method takes the same steps with stages of its own; method.smk has what it adds.
#
# Cycle k of the paper's method:  weights_k.pt -> flow_k.h5 -> pose_k.h5
# Cycle k of our method:          pose_k.h5 -> flow_k.h5 (-> weights_k.pt -> network_flow_k.h5)
from flowpose.pipeline import select_estimator
from planning.memory import flow_job_mb
from planning.networks import digest_flow_code, locate_weights, runs_network


def weights_after(sequence, cycle):
    """The weights after a cycle. Before the first one, they are those of `flow.weights`."""
    if cycle == 0:
        return given(locate_weights(sequence.settings.flow))
    return locate(sequence, f"weights_{cycle}.pt")


def network_after(sequence, cycle, flow):
    """The inputs from which a job loads the estimator `flow`. Dense inverse search has none."""
    if not flow.is_network:
        return {}
    inputs = {"weights": weights_after(sequence, cycle)}
    # A GPU does not use int8. It is an input anyway, so that the device outdates nothing.
    if sequence.allows_int8 and flow.precision != "exact":
        inputs["int8"] = int8_after(sequence, cycle)
    return inputs


def describe_estimator(flow):
    """The parameter `flow`. The weights are an input, whose path does not matter."""
    return select_estimator(flow)["flow"] | {"weights": None}


def environment_of_flow(wildcards):
    return f"../../envs/{sequence_of(wildcards).settings.flow.kind.environment}.yaml"


def gpus_of_flow(wildcards, input):
    return GPUS * runs_network(input)


def memory_of_flow(wildcards, input, attempt):
    """It follows from the size of the frames or crops, MB."""
    if not runs_network(input):
        return attempt * 1000
    return attempt * flow_job_mb(input.get("crops") or input.frames, gpu=GPUS > 0)


# --- The flow ---


def is_exact(wildcards):
    """Whether the flow is that of the authors' code."""
    sequence = sequence_of(wildcards)
    return sequence.is_paper and sequence.settings.finetuning.mode == "exact"


def rounds_background(wildcards):
    """The exact mode rounds the flow far from the person, unless there is a true flow."""
    return is_exact(wildcards) and not sequence_of(wildcards).has_true_flow


def needs_backward_flow(wildcards):
    """Only our method uses it, but that may share the first flow of the paper's."""
    return wildcards.flow == "flow_0" or not sequence_of(wildcards).is_paper


def network_of_flow(wildcards):
    sequence, cycle = sequence_of(wildcards), int(wildcards.flow.rpartition("_")[2])
    return network_after(sequence, cycle, sequence.settings.flow)


def person_in_flow(wildcards):
    """The exact mode needs to know where the person is."""
    if not is_exact(wildcards):
        return {}
    sequence = sequence_of(wildcards)
    return {
        "estimate": locate(sequence, "pose_0.h5"),
        "keypoints": locate(sequence, "keypoints.h5"),
    }


def code_of_flow(script, wildcards):
    stage = "paper_estimate_flow" if is_exact(wildcards) else "estimate_flow"
    kind = sequence_of(wildcards).settings.flow.kind
    return digest_flow_code(script, stage, kind, dataset.uses_conda)


rule estimate_flow:
    """The flow of `flow.model`, before or after a finetuning."""
    input:
        unpack(network_of_flow),
        unpack(person_in_flow),
        frames=shared("frames.h5"),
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
        environment_of_flow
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
    script:
        "../scripts/estimate_flow.py"


# --- The network ---


def previous_weights(wildcards):
    return weights_after(sequence_of(wildcards), int(wildcards.cycle) - 1)


def training_target(wildcards):
    """The paper's method draws the previous pose over the previous flow. Ours takes the adapted flow."""
    sequence, cycle = sequence_of(wildcards), int(wildcards.cycle)
    if sequence.is_paper:
        return {
            "pose": pose_after(sequence, cycle - 1),
            "flow": flow_after(sequence, cycle - 1),
        }
    return {"flow": flow_after(sequence, cycle)}


def trained_network(wildcards):
    """The exact finetuning always uses float32."""
    settings = sequence_of(wildcards).settings
    precision = {"precision": "exact"} if settings.finetuning.mode == "exact" else {}
    return describe_estimator(settings.flow) | precision


def code_of_finetuning(script, wildcards):
    sequence = sequence_of(wildcards)
    stage = "paper_finetune" if sequence.is_paper else "finetune"
    return digest_flow_code(script, stage, sequence.settings.flow.kind, dataset.uses_conda)


def memory_of_finetuning(wildcards, input, attempt):
    settings = sequence_of(wildcards).settings
    return attempt * flow_job_mb(input.frames, settings, gpu=GPUS > 0)


rule finetune:
    """Train the network on one sequence.

    Each training is kept in results/checkpoints, under a fingerprint of what was trained. If it is
    there already, this job only copies the weights, or continues after the last epoch.
    """
    input:
        unpack(training_target),
        frames=shared("frames.h5"),
        weights=previous_weights,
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
        environment_of_flow
    threads: 4
    resources:
        data_check_lock=1,
        gpu=GPUS,
        mem_mb=memory_of_finetuning,
    params:
        mode=setting("mode"),
        flow=trained_network,
        finetuning=setting("finetuning"),
    script:
        "../scripts/finetune.py"


# --- The pose ---


def guiding_flow(wildcards):
    """The paper's method follows the flow of its cycle, and ours that of the cycle before."""
    sequence, cycle = sequence_of(wildcards), int(wildcards.cycle)
    if sequence.is_paper:
        return flow_after(sequence, cycle)
    pose = sequence.settings.pose
    # The sparse flow is in keypoints.h5.
    if pose.smooth or (cycle == 1 and pose.flow == "sparse"):
        return []
    return flow_after(sequence, cycle - 1)


def depth_network(wildcards):
    """The file of `pose.network`, if that names one."""
    network = sequence_of(wildcards).settings.pose.network
    return given(network) if isinstance(network, str) else []


def code_of_refinement(script, wildcards):
    other = "refine_pose" if sequence_of(wildcards).is_paper else "paper_refine_pose"
    return digest_code(script, without=(f"flowpose.stages.{other}",))


def memory_of_refinement(wildcards, input, attempt):
    """It grows with the flow, MB."""
    flow_mb = Path(input.flow).stat().st_size // 2**20 if input.flow else 0
    return attempt * (1000 + flow_mb // 2)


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
        lambda wildcards: (TORCH_ENVIRONMENT if sequence_of(wildcards).is_paper else ENVIRONMENT)
    resources:
        mem_mb=memory_of_refinement,
    params:
        mode=setting("mode"),
        paper=setting("paper"),
        pose=setting("pose"),
        height=setting("height"),
    script:
        "../scripts/refine_pose.py"
