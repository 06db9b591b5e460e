# The initial estimates of the pose and the flow, from which all other algorithms start.
ALGORITHMS[INITIAL] = Algorithm(
    parts={"estimator": "mediapipe", "flow": NONE}, pose=INITIAL_POSE, flow=INITIAL_FLOW
)


rule run_pose_model:
    """Run a user's own model on a video to estimate 3D poses, 2D keypoints or both."""
    input:
        unpack(lambda w: all_given(dataset[w.sequence].locate_boxes(w.model).files)),
        code=code("initial/run_pose_model"),
        settings=settings("sequences/{sequence}/models/{model}"),
        weights=lambda w: given(pose_model(w).weights),
        video=video,
        trigger=run_if_missing(f"{SEQUENCE}/models/{{model}}.h5"),
    output:
        f"{SEQUENCE}/models/{{model}}.h5",
    log:
        f"{LOGS}/run_pose_model.{{model}}.log",
    benchmark:
        f"{LOGS}/run_pose_model.{{model}}.tsv"
    priority: INPUT_PRIORITY
    conda:
        environment_of_pose_model
    threads: threads_of_video
    resources:
        gpu=lambda w: RESOURCES.gpus_if(pose_model(w).gpu),
        mem_mb=per_attempt(USER_MODEL_MB),
        runtime=per_attempt(120),
    params:
        can_use_gpu=lambda w: pose_model(w).gpu,
    message:
        announce("{sequence}: running the pose model {model}")
    script:
        "../scripts/stages/run_pose_model.py"


# This job also computes the sparse optical flow at the keypoints, and saves it with them.
rule assemble_estimates:
    """Combine a person's 3D poses and 2D keypoints into the initial estimate of a sequence."""
    input:
        unpack(lambda w: all_given(dataset[w.sequence].locate_estimates(w.estimator).files)),
        code=code("initial/assemble_estimates"),
        estimator=settings("sequences/{sequence}/estimators/{estimator}"),
        frames=FRAMES,
        video=video,
        trigger=run_if_missing(INITIAL_POSE, KEYPOINTS),
    output:
        pose=INITIAL_POSE,
        keypoints=KEYPOINTS,
    log:
        f"{LOGS}/assemble_estimates.{{estimator}}.log",
    priority: INPUT_PRIORITY
    conda:
        ENVIRONMENT
    resources:
        mem_mb=per_attempt(READER_MB),
        runtime=short_minutes,
    message:
        announce("{sequence}: assembling the initial pose from {estimator}")
    script:
        "../scripts/stages/assemble_estimates.py"


rule estimate_flow:
    """Estimate the initial dense flow with a pretrained network or dense inverse search."""
    input:
        unpack(lambda w: pretrained(w.flow)),
        code=code("initial/estimate_flow"),
        step=settings("flow_step"),
        network=settings("flows/{flow}"),
        frames=FRAMES,
        trigger=run_if_missing(INITIAL_FLOW),
    output:
        INITIAL_FLOW,
    log:
        f"{LOGS}/estimate_flow.{{flow}}.log",
    benchmark:
        f"{LOGS}/estimate_flow.{{flow}}.tsv"
    wildcard_constraints:
        flow=any_of(name for name, flow in CONFIG.flows.items() if not flow.folder),
    priority: priority_of_flow
    conda:
        environment_of_flow
    threads: threads_of_flow
    resources:
        gpu=RESOURCES.flow_gpus,
        mem_mb=RESOURCES.flow_mb,
        runtime=RESOURCES.flow_minutes,
    params:
        trust_inputs=trusts_inputs,
    message:
        announce("{sequence}: estimating the initial flow with {flow}")
    script:
        "../scripts/stages/estimate_flow.py"


rule import_flow:
    """Import the initial dense flow from a folder of precomputed flow files."""
    input:
        code=code("initial/import_flow"),
        step=settings("flow_step"),
        network=settings("flows/{flow}"),
        settings=settings("sequences/{sequence}/flows/{flow}"),
        folder=lambda w: given(dataset[w.sequence].locate_flows(w.flow, CONFIG.flows[w.flow])),
        frames=FRAMES,
        trigger=run_if_missing(INITIAL_FLOW),
    output:
        INITIAL_FLOW,
    log:
        f"{LOGS}/import_flow.{{flow}}.log",
    wildcard_constraints:
        flow=any_of(name for name, flow in CONFIG.flows.items() if flow.folder),
    priority: INPUT_PRIORITY
    conda:
        ENVIRONMENT
    message:
        announce("{sequence}: importing the flow {flow}")
    script:
        "../scripts/stages/import_flow.py"
