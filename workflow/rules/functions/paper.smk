# What the rules of ../paper.smk call.
from flowpose.pipeline import select_estimator
from planning.code_digest import digest_code
from planning.memory import flow_job_mb
from planning.networks import digest_flow_code, locate_weights, runs_network


def weights_after(sequence, cycle):
    """The weights after a cycle. Before the first one, they are those of `flow.weights`."""
    if cycle == 0:
        return given(locate_weights(sequence.settings.flow))
    return locate(sequence, f"weights_{cycle}.pt")


def network_after(sequence, cycle, flow):
    """The inputs from which a job loads the estimator `flow`. Dense inverse search has none."""
    return {"weights": weights_after(sequence, cycle)} if flow.is_network else {}


def describe_estimator(flow):
    """The parameter `flow`. The weights are an input, whose path does not matter."""
    return select_estimator(flow)["flow"] | {"weights": None}


def environment_of_flow(sequence):
    return f"../../envs/{sequence.settings.flow.kind.environment}.yaml"


def gpus_of_flow(wildcards, input):
    return GPUS * runs_network(input)


def memory_of_flow(wildcards, input, attempt):
    """It follows from the size of the frames or crops, MB."""
    if not runs_network(input):
        return attempt * 1000
    return attempt * flow_job_mb(input.get("crops") or input.frames, gpu=runs_on_gpu())


# --- The flow ---


def is_exact(wildcards):
    """Whether the flow is that of the authors' code."""
    sequence = sequence_of(wildcards)
    return sequence.is_paper and sequence.settings.finetuning.mode == "exact"


def rounds_background(wildcards):
    """The exact mode rounds the flow far from the person, unless there is a true flow."""
    return is_exact(wildcards) and not sequence_of(wildcards).has_true_flow


def needs_backward_flow(wildcards):
    """Only our method uses it. With `mode: both`, that shares the first flow of the paper's."""
    is_shared = config["with_paper"] and wildcards.flow == "flow_0"
    return is_shared or not sequence_of(wildcards).is_paper


def estimates_in_int8(wildcards):
    """Whether a job on a CPU runs RAFT in int8."""
    sequence = sequence_of(wildcards)
    return sequence.allows_int8 and sequence.settings.flow.allows_int8


def cycle_of_flow(wildcards):
    return int(wildcards.flow.rpartition("_")[2])


def weights_of_cycle(wildcards):
    sequence = sequence_of(wildcards)
    return network_after(sequence, cycle_of_flow(wildcards), sequence.settings.flow)


def continued_flow(wildcards):
    """After the paper's fast finetuning, RAFT starts from the flow of the cycle before."""
    sequence, cycle = sequence_of(wildcards), cycle_of_flow(wildcards)
    return flow_after(sequence, cycle - 1) if cycle and sequence.settings.has_short_cycles else []


def estimate_in_exact_mode(wildcards):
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
    kind, int8 = sequence_of(wildcards).settings.flow.kind, estimates_in_int8(wildcards)
    return digest_flow_code(script, stage, kind, dataset.uses_conda, int8=int8)


# --- The network ---


def previous_weights(wildcards):
    return weights_after(sequence_of(wildcards), int(wildcards.cycle) - 1)


def drawn_pose(wildcards):
    """The paper's method learns the motion of the previous pose."""
    sequence = sequence_of(wildcards)
    return pose_after(sequence, int(wildcards.cycle) - 1) if sequence.is_paper else []


def flow_to_learn(wildcards):
    """The paper's method draws that pose over the previous flow. Ours learns the adapted flow."""
    sequence, cycle = sequence_of(wildcards), int(wildcards.cycle)
    return flow_after(sequence, cycle - 1 if sequence.is_paper else cycle)


def trained_network(wildcards):
    return describe_estimator(sequence_of(wildcards).settings.trained_flow)


def code_of_finetuning(script, wildcards):
    sequence = sequence_of(wildcards)
    stage = "paper_finetune" if sequence.is_paper else "finetune"
    return digest_flow_code(script, stage, sequence.settings.flow.kind, dataset.uses_conda)


def memory_of_finetuning(wildcards, input, attempt):
    settings = sequence_of(wildcards).settings
    return attempt * flow_job_mb(input.frames, settings, gpu=runs_on_gpu())


# --- RAFT's encoded frames ---
# They only save time. These functions take `output`, so that Snakemake does not track their values.


def encodings_of_flow(wildcards, output):
    """The folder of a sequence, if this flow belongs to short cycles in any variant of the config."""
    sequence = sequence_of(wildcards)
    # Any variant may continue the first flow.
    variants = dataset.variants.values() if wildcards.flow == "flow_0" else [sequence.settings]
    is_used = any(settings.has_short_cycles and settings.cycles for settings in variants)
    return f"{ENCODINGS}/{sequence.name}" if is_used and sequence.settings.flow.is_network else None


def is_last_flow(wildcards, output):
    return 0 < cycle_of_flow(wildcards) == sequence_of(wildcards).settings.cycles


def encodings_of_finetuning(wildcards, output):
    return f"{ENCODINGS}/{sequence_of(wildcards).name}"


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


def environment_of_refinement(sequence):
    return TORCH_ENVIRONMENT if sequence.is_paper else ENVIRONMENT


def memory_of_refinement(wildcards, input, attempt):
    """It grows with the flow, MB."""
    flow_mb = Path(input.flow).stat().st_size // 2**20 if input.flow else 0
    return attempt * (1000 + flow_mb // 2)
