# Figures of each sequence, and one of both methods.

EXPORTS["figure.png"] = [f"{RESULTS}/figure.png"]


rule draw_figures:
    """What the method did to a sequence, in two figures."""
    input:
        truth=result("truth"),
        poses=lambda w: first_and_last(poses(w)),
        frames=result("frames"),
        true_flow=true_flow,
        flows=lambda w: first_and_last(flows(w)),
        pose_scores=f"{CACHE}/pose_scores.h5",
        flow_scores=flow_scores,
        losses=lambda w: sequence(w).loss_files(),
    output:
        figure=report(
            f"{RESULTS}/figure.png",
            caption="../report/figure.rst",
            category="Sequences",
            labels={"sequence": "{sequence}", "picture": "what changed"},
        ),
        angles=report(
            f"{RESULTS}/angles.png",
            caption="../report/angles.rst",
            category="Sequences",
            labels={"sequence": "{sequence}", "picture": "joint angles over time"},
        ),
        figure_pdf=f"{RESULTS}/figure.pdf",
        angles_pdf=f"{RESULTS}/angles.pdf",
    log:
        f"{LOGS}/draw_figures.log",
    priority: in_order
    conda:
        ENVIRONMENT
    params:
        code=code_digest("draw_figures.py"),
    script:
        "../scripts/draw_figures.py"


if len(dataset.methods) > 1 and dataset.reported:
    EXPORTS["figure.png"].append(f"{TABLES}/figure.png")
    # The example is the first sequence: the paper's first cycle, then the last one of each method.
    PAPER, OURS = (
        dataset.sequence(f"{name}/{dataset.reported[0]}") for name in dataset.methods
    )
    SHOWN = (PAPER, 0), (PAPER, -1), (OURS, -1)

    rule draw_methods:
        """The first estimate and both methods in one figure."""
        input:
            **dataset.score_files(),
            frames=PAPER.file("frames"),
            truth=PAPER.file("truth"),
            example_poses=[method.file(method.plan.poses[k]) for method, k in SHOWN],
            example_flows=[method.file(method.plan.flows[k]) for method, k in SHOWN],
            losses=PAPER.loss_files(),
        output:
            report(
                f"{TABLES}/figure.png",
                caption="../report/methods.rst",
                category="Data set",
                labels={"shows": "the first estimate and both methods"},
            ),
            f"{TABLES}/figure.pdf",
        log:
            f"{FOLDER}/logs/{DATASET}/draw_methods.log",
        conda:
            ENVIRONMENT
        params:
            contents=dataset.describe_tables(),
            code=code_digest("draw_methods.py"),
        script:
            "../scripts/draw_methods.py"
