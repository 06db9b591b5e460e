# The figures and the page of each sequence, and a figure of both methods.
include: "functions/figures.smk"


rule draw_figures:
    """What the method did to a sequence, in two figures."""
    input:
        unpack(drawn_cycles),
        frames=shared("frames.h5"),
        truth=shared("truth.h5"),
        true_flow=true_flow,
        pose_scores=shared("pose_scores.h5"),
        settings=settings_file(),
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
        title="{sequence}",
    script:
        "../scripts/draw_figures.py"


rule draw_page:
    """The video with the poses, and a page with it and with the angles and errors over time."""
    input:
        unpack(evaluation_on_page),
        video=video,
        before=shared("pose_0.h5"),
        after=last_pose,
        settings=settings_file(),
    output:
        report(
            f"{RESULTS}/page.html",
            caption="../report/page.rst",
            category="Pages",
            labels={"sequence": "{sequence}"},
        ),
        f"{RESULTS}/overlay.mp4",
    log:
        f"{LOGS}/draw_page.log",
    benchmark:
        f"{LOGS}/page.benchmark.tsv"
    priority: in_order
    conda:
        ENVIRONMENT
    threads: threads_of_video
    params:
        fps=setting("fps"),
        title="{sequence}",
    script:
        "../scripts/draw_page.py"


if config["with_paper"] and dataset.sequences:

    rule draw_methods:
        """The first estimate and both methods in one figure."""
        input:
            unpack(scores_of_methods),
            unpack(example_of_methods),
            settings=settings_file(),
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
            contents=table_contents,
        script:
            "../scripts/draw_methods.py"
