# The control for the EPE at the joints: the pose of `guided`, with its motion drawn over the initial
# flow. It never looks at the images, so a method has shown nothing unless its flow is better.
DRAWN_FLOW = f"{GUIDED_1}/flow_drawn.h5"

ALGORITHMS["drawn"] = Algorithm(
    parts={part: ALGORITHMS["guided"].parts[part] for part in ("estimator", "flow", "refinement")},
    refinement=PoseSettings,
    pose=GUIDED_POSE.after(1),
    flow=DRAWN_FLOW,
)


rule draw_pose_flow:
    """Replace the initial flow on the limbs by the motion of the refined pose."""
    input:
        code=code("draw_pose_flow"),
        pose=GUIDED_POSE.after(1),
        flow=INITIAL_FLOW,
    output:
        DRAWN_FLOW,
    log:
        f"{LOGS}/draw_pose_flow.{{estimator}}.{{flow}}.{{refinement}}.log",
    conda:
        ENVIRONMENT
    script:
        "../scripts/drawn/draw_pose_flow.py"
