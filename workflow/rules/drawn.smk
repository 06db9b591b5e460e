# The algorithm `drawn`, a control for the flow's endpoint error (EPE) at the joints. It takes the
# pose of the guided method, and draws that pose's motion over the initial flow. It never looks at
# the images, so a method has improved the flow only if it beats this control.
DRAWN_FLOW = f"{GUIDED}/flow_drawn.h5"

ALGORITHMS["drawn"] = Algorithm(
    parts={part: ALGORITHMS["guided"].parts[part] for part in ("estimator", "flow", "refinement")},
    refinement=PoseSettings,
    pose=GUIDED_POSE,
    flow=DRAWN_FLOW,
)


rule draw_pose_flow:
    """Overwrite the initial flow on the limbs with the 2D motion of the refined pose."""
    input:
        code=code("drawn/draw_pose_flow"),
        step=settings("flow_step"),
        pose=GUIDED_POSE,
        flow=INITIAL_FLOW,
        trigger=run_if_missing(DRAWN_FLOW),
    output:
        DRAWN_FLOW,
    log:
        f"{LOGS}/draw_pose_flow.{{estimator}}.{{flow}}.{{refinement}}.log",
    priority: by_sequence
    conda:
        ENVIRONMENT
    message:
        announce("{sequence}: drawing the pose's motion over the flow of {flow}")
    script:
        "../scripts/stages/draw_pose_flow.py"
