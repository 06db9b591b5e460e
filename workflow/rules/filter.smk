# The baseline: it only smooths the initial estimate, and needs no flow.
from flowpose.settings import FilterSettings

FILTERED_POSE = f"{SEQUENCE}/filter/{{estimator}}.{{refinement}}/pose.h5"

ALGORITHMS["filter"] = Algorithm(
    parts={"estimator": "mediapipe", "refinement": "gaussian"},
    refinement=FilterSettings,
    pose=FILTERED_POSE,
)


rule filter_pose:
    """Smooth the pose over time."""
    input:
        code=code("filter_pose"),
        refinement=settings("refinements/{refinement}"),
        estimate=INITIAL_POSE,
        keypoints=KEYPOINTS,
    output:
        FILTERED_POSE,
    log:
        f"{LOGS}/filter_pose.{{estimator}}.{{refinement}}.log",
    conda:
        ENVIRONMENT
    script:
        "../scripts/filter/filter_pose.py"
