# The paper's method. Each cycle finetunes the network toward the pose, estimates the flow with the
# new weights, and optimises the pose against that flow:
#
#     pose_0, flow_0 -> weights_1 -> flow_1 -> pose_1 -> weights_2 -> flow_2
from flowpose.paper.cycles import count_refinements
from flowpose.settings import PaperSettings
from flowpose.settings.parts import PAPER_METHOD

# The first finetuning precedes the pose refinement, so its path does not depend on `refinement`.
PAPER_1 = f"{SEQUENCE}/paper/{{estimator}}.{{flow}}.{{finetuning}}"
PAPER = f"{PAPER_1}/{{refinement}}"
PAPER_WEIGHTS = CyclePaths(None, f"{PAPER_1}/weights_1.pt", f"{PAPER}/weights_{{cycle}}.pt")
PAPER_LOSS = CyclePaths(None, f"{PAPER_1}/weights_1.h5", f"{PAPER}/weights_{{cycle}}.h5")
PAPER_FLOW = CyclePaths(INITIAL_FLOW, f"{PAPER_1}/flow_1.h5", f"{PAPER}/flow_{{cycle}}.h5")
PAPER_POSE = CyclePaths(INITIAL_POSE, f"{PAPER}/pose_{{cycle}}.h5")

ALGORITHMS["paper"] = Algorithm(
    parts=PAPER_METHOD,
    refinement=PaperSettings,
    pose=lambda parts: PAPER_POSE.after(count_refinements(parts["cycles"])),
    flow=lambda parts: PAPER_FLOW.after(0 if parts["finetuning"] == NONE else parts["cycles"]),
    losses=lambda parts: [
        PAPER_LOSS.after(k + 1) for k in range(parts["cycles"]) if parts["finetuning"] != NONE
    ],
)


# Each training is saved in results/checkpoints, under a hash of its inputs. If that checkpoint
# exists already, the job only copies the weights, or resumes after the last finished epoch.
rule finetune:
    """Finetune the flow network on its own flow, overwritten on the limbs by the pose's motion."""
    input:
        unpack(lambda w: pretrained(w.flow)),
        code=code("paper/finetune"),
        network=settings("flows/{flow}"),
        finetuning=settings("finetunings/{finetuning}"),
        frames=FRAMES,
        pose=INITIAL_POSE,
        keypoints=branch(has_own_functions, then=KEYPOINTS),
        flow=branch(training_reads_flow, then=INITIAL_FLOW),
        trigger=run_if_missing(f"{PAPER_1}/weights_1.pt", f"{PAPER_1}/weights_1.h5"),
    output:
        weights=f"{PAPER_1}/weights_1.pt",
        loss=f"{PAPER_1}/weights_1.h5",
    log:
        f"{LOGS}/finetune.{{estimator}}.{{flow}}.{{finetuning}}.log",
        loss=f"{PAPER_1}/weights_1.loss.csv",
    benchmark:
        f"{LOGS}/finetune.{{estimator}}.{{flow}}.{{finetuning}}.tsv"
    priority: priority_of_flow
    conda:
        environment_of_flow
    threads: threads_of_flow
    resources:
        gpu=RESOURCES.flow_gpus,
        mem_mb=RESOURCES.finetuning_mb,
        runtime=RESOURCES.finetuning_minutes,
    message:
        announce("{sequence}: finetuning {flow} ({finetuning}), cycle 1")
    script:
        "../scripts/stages/finetune.py"


# After a finetuning in the fast mode, RAFT starts its iterations from the previous flow.
rule estimate_finetuned_flow:
    """Estimate the dense optical flow with the finetuned weights."""
    input:
        unpack(finetuned),
        code=code("paper/estimate_finetuned_flow"),
        step=settings("flow_step"),
        network=settings("flows/{flow}"),
        finetuning=settings("finetunings/{finetuning}"),
        frames=FRAMES,
        flow=branch(is_continued, then=INITIAL_FLOW),
        estimate=branch(is_continued, then=INITIAL_POSE),
        keypoints=branch(is_continued, then=KEYPOINTS),
        trigger=run_if_missing(f"{PAPER_1}/flow_1.h5"),
    output:
        f"{PAPER_1}/flow_1.h5",
    log:
        f"{LOGS}/estimate_finetuned_flow.{{estimator}}.{{flow}}.{{finetuning}}.log",
    benchmark:
        f"{LOGS}/estimate_finetuned_flow.{{estimator}}.{{flow}}.{{finetuning}}.tsv"
    priority: priority_of_flow
    conda:
        environment_of_flow
    threads: threads_of_flow
    resources:
        gpu=RESOURCES.flow_gpus,
        mem_mb=RESOURCES.flow_mb,
        runtime=RESOURCES.flow_minutes,
    message:
        announce("{sequence}: estimating the flow with the finetuned {flow}, cycle 1")
    script:
        "../scripts/stages/estimate_finetuned_flow.py"


rule refine_pose_paper:
    """Refine the initial 3D pose by minimising the paper's energy with this cycle's flow."""
    input:
        code=code("paper/refine_pose_paper"),
        refinement=settings("refinements/{refinement}"),
        estimate=INITIAL_POSE,
        keypoints=KEYPOINTS,
        flow=branch(lambda w: w.finetuning == NONE, then=INITIAL_FLOW, otherwise=PAPER_FLOW.current),
        trigger=run_if_missing(f"{PAPER}/pose_{{cycle}}.h5"),
    output:
        f"{PAPER}/pose_{{cycle}}.h5",
    log:
        f"{LOGS}/refine_pose_paper.{{estimator}}.{{flow}}.{{finetuning}}.{{refinement}}.{{cycle}}.log",
    priority: by_sequence
    conda:
        TORCH_ENVIRONMENT
    resources:
        mem_mb=refinement_mb("paper's pose", FRAMES),
    message:
        announce("{sequence}: refining the pose ({refinement}), cycle {cycle}")
    script:
        "../scripts/stages/refine_pose_paper.py"


# --- The later cycles start from the results of the cycle before. ---


use rule finetune as finetune_again with:
    input:
        code=code("paper/finetune"),
        network=settings("flows/{flow}"),
        finetuning=settings("finetunings/{finetuning}"),
        frames=FRAMES,
        weights=PAPER_WEIGHTS.previous,
        pose=PAPER_POSE.previous,
        keypoints=branch(has_own_functions, then=KEYPOINTS),
        flow=branch(training_reads_flow, then=PAPER_FLOW.previous),
        trigger=run_if_missing(f"{PAPER}/weights_{{cycle}}.pt", f"{PAPER}/weights_{{cycle}}.h5"),
    output:
        weights=f"{PAPER}/weights_{{cycle}}.pt",
        loss=f"{PAPER}/weights_{{cycle}}.h5",
    log:
        f"{LOGS}/finetune.{{estimator}}.{{flow}}.{{finetuning}}.{{refinement}}.{{cycle}}.log",
        loss=f"{PAPER}/weights_{{cycle}}.loss.csv",
    benchmark:
        f"{LOGS}/finetune.{{estimator}}.{{flow}}.{{finetuning}}.{{refinement}}.{{cycle}}.tsv"
    wildcard_constraints:
        cycle=LATER_CYCLES,
    message:
        announce("{sequence}: finetuning {flow} ({finetuning}), cycle {cycle}")


use rule estimate_finetuned_flow as estimate_finetuned_flow_again with:
    input:
        unpack(finetuned),
        code=code("paper/estimate_finetuned_flow"),
        step=settings("flow_step"),
        network=settings("flows/{flow}"),
        finetuning=settings("finetunings/{finetuning}"),
        frames=FRAMES,
        flow=branch(is_continued, then=PAPER_FLOW.previous),
        estimate=branch(is_continued, then=INITIAL_POSE),
        keypoints=branch(is_continued, then=KEYPOINTS),
        trigger=run_if_missing(f"{PAPER}/flow_{{cycle}}.h5"),
    output:
        f"{PAPER}/flow_{{cycle}}.h5",
    log:
        f"{LOGS}/estimate_finetuned_flow.{{estimator}}.{{flow}}.{{finetuning}}.{{refinement}}.{{cycle}}.log",
    benchmark:
        f"{LOGS}/estimate_finetuned_flow.{{estimator}}.{{flow}}.{{finetuning}}.{{refinement}}.{{cycle}}.tsv"
    wildcard_constraints:
        cycle=LATER_CYCLES,
    message:
        announce("{sequence}: estimating the flow with the finetuned {flow}, cycle {cycle}")
