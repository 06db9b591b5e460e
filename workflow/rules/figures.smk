# The figures and the page of each sequence, and a figure of both methods.
# planning/sequence_jobs.py lists the inputs of a sequence's rules, and dataset_jobs.py the others.


rule draw_figures:
    """What the method did to a sequence, in two figures."""
    input:
        inputs_of(f"{RESULTS}/figure.png"),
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
        **key_and_settings(f"{RESULTS}/figure.png"),
    script:
        "../scripts/draw_figures.py"


rule draw_page:
    """The video with the poses, and a page with it and with the angles and errors over time."""
    input:
        inputs_of(f"{RESULTS}/page.html"),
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
        **key_and_settings(f"{RESULTS}/page.html"),
    script:
        "../scripts/draw_page.py"


if config["with_paper"] and dataset.sequences:

    rule draw_methods:
        """The first estimate and both methods in one figure."""
        input:
            inputs_of(f"{TABLES}/figure.png"),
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
            **key_and_settings(f"{TABLES}/figure.png"),
        script:
            "../scripts/draw_methods.py"
