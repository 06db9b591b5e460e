# The guided method. It refines the pose against the keypoints and the flow, and then estimates the
# flow again on zoomed crops of the person, with the pose as a guide. No network is trained on the
# video.
#
#     pose_0, flow_0 -> pose_1 -> flow_1
from flowpose.settings import PoseSettings

# The refinement precedes the flow on the crops, so its path does not depend on `crop_flow`.
GUIDED = f"{SEQUENCE}/guided/{{estimator}}.{{flow}}.{{refinement}}"
GUIDED_POSE = f"{GUIDED}/pose_1.h5"
GUIDED_FLOW = f"{GUIDED}/{{crop_flow}}/flow_1.h5"

ALGORITHMS["guided"] = Algorithm(
    parts={
        "estimator": "mediapipe",
        "flow": "raft-int8",
        "refinement": "guided",
        # None means the same preset as `flow`.
        "crop_flow": None,
    },
    refinement=PoseSettings,
    pose=GUIDED_POSE,
    flow=lambda parts: INITIAL_FLOW if parts["crop_flow"] == NONE else GUIDED_FLOW,
)


rule refine_pose:
    """Repair gross errors in the initial 3D pose, and fit it to the keypoints and the flow."""
    input:
        code=code("guided/refine_pose"),
        refinement=settings("refinements/{refinement}"),
        priors=settings("sequences/{sequence}/priors/{estimator}"),
        lifter=lambda w: lifter(w.refinement),
        estimate=INITIAL_POSE,
        keypoints=KEYPOINTS,
        # The sparse flow is in keypoints.h5.
        flow=branch(
            lambda w: comparison.presets.refinements[w.refinement].flow == "dense",
            then=INITIAL_FLOW,
        ),
        trigger=run_if_missing(GUIDED_POSE),
    output:
        GUIDED_POSE,
    log:
        f"{LOGS}/refine_pose.{{estimator}}.{{flow}}.{{refinement}}.log",
    priority: INPUT_PRIORITY
    conda:
        ENVIRONMENT
    resources:
        mem_mb=refinement_mb("other pose", FRAMES),
    message:
        announce("{sequence}: refining the pose ({refinement})")
    script:
        "../scripts/stages/refine_pose.py"


rule adapt_flow:
    """Re-estimate the flow on zoomed crops around the person, guided by the refined pose."""
    input:
        unpack(lambda w: pretrained(w.crop_flow)),
        code=code("guided/adapt_flow"),
        step=settings("flow_step"),
        network=settings("flows/{crop_flow}"),
        estimator=settings("sequences/{sequence}/estimators/{estimator}"),
        video=video,
        frames=FRAMES,
        pose=GUIDED_POSE,
        flow=INITIAL_FLOW,
        trigger=run_if_missing(GUIDED_FLOW),
    output:
        GUIDED_FLOW,
    log:
        f"{LOGS}/adapt_flow.{{estimator}}.{{flow}}.{{refinement}}.{{crop_flow}}.log",
    benchmark:
        f"{LOGS}/adapt_flow.{{estimator}}.{{flow}}.{{refinement}}.{{crop_flow}}.tsv"
    priority: priority_of_flow
    conda:
        environment_of_flow
    threads: threads_of_flow
    resources:
        gpu=RESOURCES.flow_gpus,
        mem_mb=RESOURCES.flow_mb,
        runtime=RESOURCES.flow_minutes,
    params:
        starts_from_dis=lambda w: CONFIG.flows[w.flow].model == "dis",
        trust_inputs=trusts_inputs,
    message:
        announce("{sequence}: estimating the flow around the person with {crop_flow}")
    script:
        "../scripts/stages/adapt_flow.py"
