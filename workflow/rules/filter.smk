# The algorithm `filter`, a baseline that only smooths the initial pose and uses no optical flow.
from flowpose.settings import FilterSettings

FILTERED_POSE = f"{SEQUENCE}/filter/{{estimator}}.{{refinement}}/pose.h5"

ALGORITHMS["filter"] = Algorithm(
    parts={"estimator": "mediapipe", "refinement": "gaussian"},
    refinement=FilterSettings,
    pose=FILTERED_POSE,
)


rule filter_pose:
    """Smooth the initial 3D pose over time with a Gaussian or a Savitzky-Golay filter."""
    input:
        code=code("filter/filter_pose"),
        refinement=settings("refinements/{refinement}"),
        estimate=INITIAL_POSE,
        keypoints=KEYPOINTS,
        trigger=run_if_missing(FILTERED_POSE),
    output:
        FILTERED_POSE,
    log:
        f"{LOGS}/filter_pose.{{estimator}}.{{refinement}}.log",
    priority: SCORE_PRIORITY
    conda:
        ENVIRONMENT
    resources:
        runtime=short_minutes,
    message:
        announce("{sequence}: smoothing the pose ({refinement})")
    script:
        "../scripts/stages/filter_pose.py"
