# The controls for the flow's endpoint error (EPE) at the joints, which draw a pose's motion over the
# initial flow. They never look at the images, so a method has improved the flow only if it beats its
# control. `drawn` takes the pose of the guided method. `drawn-paper` has the keys of `paper`, and
# takes the pose on which that method's last cycle has trained.
DRAWN_FLOW = f"{GUIDED}/flow_drawn.h5"
DRAWN_PAPER_FLOW = f"{PAPER}/flow_drawn_{{cycle}}.h5"

ALGORITHMS["drawn"] = Algorithm(
    parts={part: ALGORITHMS["guided"].parts[part] for part in ("estimator", "flow", "refinement")},
    refinement=PoseSettings,
    pose=GUIDED_POSE,
    flow=DRAWN_FLOW,
)
ALGORITHMS["drawn-paper"] = Algorithm(
    parts=PAPER_METHOD,
    refinement=PaperSettings,
    pose=lambda parts: PAPER_POSE.after(parts["cycles"] - 1),
    flow=DRAWN_PAPER_FLOW.replace("{cycle}", "{cycles}"),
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


use rule draw_pose_flow as draw_trained_pose_flow with:
    input:
        code=code("drawn/draw_pose_flow"),
        step=settings("flow_step"),
        pose=PAPER_POSE.previous,
        flow=INITIAL_FLOW,
        trigger=run_if_missing(DRAWN_PAPER_FLOW),
    output:
        DRAWN_PAPER_FLOW,
    log:
        f"{LOGS}/draw_pose_flow.{{estimator}}.{{flow}}.{{finetuning}}.{{refinement}}.{{cycle}}.log",
