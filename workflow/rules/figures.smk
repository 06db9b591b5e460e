# Figures, videos and pages of sequences. They read copies of a few frames and flows (moment.h5,
# small_frames.h5), as frames.h5 and the flows may be deleted.
rule extract_preview:
    """The pair of frames that the figure shows, with its flows."""
    input:
        frames=result("frames"),
        true_flow=true_flow,
        flow_scores=lambda w: first_and_last(flow_scores(w)),
        flows=lambda w: first_and_last(flows(w)),
    output:
        f"{CACHE}/moment.h5",
    log:
        f"{LOGS}/extract_preview.log",
    priority: in_order
    conda:
        ENVIRONMENT
    params:
        code=code_digest("extract_preview.py"),
    script:
        "../scripts/extract_preview.py"


rule draw_figures:
    """What the method did to a sequence, in two figures."""
    input:
        truth=result("truth"),
        poses=lambda w: first_and_last(poses(w)),
        preview=f"{CACHE}/moment.h5",
        pose_scores=f"{CACHE}/pose_scores.h5",
        flow_scores=flow_scores,
        losses=losses,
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
    conda:
        ENVIRONMENT
    params:
        code=code_digest("draw_figures.py"),
    script:
        "../scripts/draw_figures.py"


if len(dataset.methods) > 1:

    rule draw_methods:
        """The first estimate and both methods in one figure."""
        input:
            unpack(example_of_methods),
            **dataset.score_files(),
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


rule shrink_frames:
    """The frames of a sequence as small JPEGs."""
    input:
        frames=result("frames"),
    output:
        f"{CACHE}/small_frames.h5",
    log:
        f"{LOGS}/shrink_frames.log",
    priority: in_order
    conda:
        ENVIRONMENT
    params:
        code=code_digest("shrink_frames.py"),
    script:
        "../scripts/shrink_frames.py"


rule draw_comparison_page:
    """Frames, poses and curves of a sequence in a browser: one file, which needs no network."""
    input:
        frames=f"{CACHE}/small_frames.h5",
        truth=result("truth"),
        poses=lambda w: first_and_last(poses(w)),
        pose_scores=f"{CACHE}/pose_scores.h5",
        flow_scores=lambda w: first_and_last(flow_scores(w)),
    output:
        report(
            f"{RESULTS}/comparison.html",
            caption="../report/comparison.rst",
            category="Pages",
            labels={"sequence": "{sequence}", "shows": "before and after"},
        ),
    log:
        f"{LOGS}/draw_comparison_page.log",
    conda:
        ENVIRONMENT
    params:
        cycles=lambda w: sequence(w).settings.cycles,
        code=code_digest("draw_comparison_page.py"),
    script:
        "../scripts/draw_comparison_page.py"


rule draw_comparison:
    """The video of a sequence with its poses and flows."""
    input:
        video=video,
        truth=result("truth"),
        poses=lambda w: first_and_last(poses(w)),
        flows=lambda w: first_and_last(flows(w)),
    output:
        f"{RESULTS}/comparison.mp4",
    log:
        f"{LOGS}/draw_comparison.log",
    benchmark:
        f"{LOGS}/draw_comparison.benchmark.tsv"
    conda:
        ENVIRONMENT
    threads: 4
    params:
        fps=fps,
        cycles=lambda w: sequence(w).settings.cycles,
        content=content(video),
        code=code_digest("draw_comparison.py"),
    script:
        "../scripts/draw_comparison.py"
