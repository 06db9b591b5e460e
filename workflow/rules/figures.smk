# The figures and the page of a method in a sequence, and a figure of all methods.


rule draw_figures:
    """What a method did to a sequence, in two figures."""
    input:
        unpack(exported_poses),
        unpack(evaluation),
        unpack(lambda w: true_flow_for(exported(w), w.sequence)),
        code=code("draw_figures"),
        method=settings("{row}method"),
        frames=FRAMES,
        losses=lambda w: study.locate(exported(w), "losses", w.sequence),
    output:
        figure=report(
            f"{EXPORTS}figure.png",
            caption="../report/figure.rst",
            category="Sequences",
            labels={"sequence": "{row}{sequence}", "picture": "what changed"},
        ),
        angles=report(
            f"{EXPORTS}angles.png",
            caption="../report/angles.rst",
            category="Sequences",
            labels={"sequence": "{row}{sequence}", "picture": "joint angles over time"},
        ),
        figure_pdf=f"{EXPORTS}figure.pdf",
        angles_pdf=f"{EXPORTS}angles.pdf",
    log:
        f"{LOGS}/{{row}}draw_figures.log",
    conda:
        ENVIRONMENT
    params:
        title=lambda w: f"{w.sequence}: {exported(w).name}",
    script:
        "../scripts/draw_figures.py"


rule draw_page:
    """The video with the poses, and a page with it and with the angles and errors over time."""
    input:
        unpack(exported_poses),
        unpack(evaluation_on_page),
        code=code("draw_page"),
        method=settings("{row}method"),
        pages=settings("pages"),
        estimator=exported_estimator,
        video=video,
    output:
        report(
            f"{EXPORTS}page.html",
            caption="../report/page.rst",
            category="Pages",
            labels={"sequence": "{row}{sequence}"},
        ),
        f"{EXPORTS}overlay.mp4",
    log:
        f"{LOGS}/{{row}}draw_page.log",
    conda:
        ENVIRONMENT
    threads: threads_of_video
    params:
        title=lambda w: f"{w.sequence}: {exported(w).name}",
        parts=lambda w: {"algorithm": exported(w).algorithm, **exported(w).parts},
    script:
        "../scripts/draw_page.py"


rule draw_methods:
    """The first estimate and the methods in one figure."""
    input:
        unpack(example_results),
        code=code("draw_methods"),
        settings=settings("tables"),
        scores=all_scores,
    output:
        report(
            f"{DATASET}/figure.png",
            caption="../report/methods.rst",
            category="Data set",
            labels={"shows": "the first estimate and the methods"},
        ),
        f"{DATASET}/figure.pdf",
    log:
        f"{DATASET_LOGS}/draw_methods.log",
    # On a cluster, its parameters would come from a config that may have been edited since.
    localrule: True
    conda:
        ENVIRONMENT
    params:
        contents=lambda w: dataset.describe_tables(),
        examples=lambda w: [method.name for method in example_methods()],
    script:
        "../scripts/draw_methods.py"
