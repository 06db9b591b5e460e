# Visualise the results: a web page and an overlay video for each sequence, a figure that compares
# all methods, and a figure of the flow in the cycles of the paper's method.
from planning.rows import choose_examples, choose_finetuned


rule draw_page:
    """Write the web page that shows a sequence with its poses, flow, joint angles and errors."""
    input:
        unpack(exported_poses),
        unpack(flows_of_page),
        unpack(evaluation),
        code=code("figures/draw_page"),
        method=settings("{row}method"),
        estimator=exported_estimator,
        video=video,
    output:
        report(
            f"{EXPORTS}page.html",
            caption="../report/page.rst",
            category="Pages",
            labels={"sequence": "{row}{sequence}"},
        ),
        f"{EXPORTS}page.mp4",
    log:
        f"{LOGS}/{{row}}draw_page.log",
    conda:
        ENVIRONMENT
    threads: threads_of_video
    params:
        title=lambda w: f"{w.sequence}: {exported(w).name}",
        parts=lambda w: {"algorithm": exported(w).algorithm, **exported(w).parts},
    message:
        announce("{sequence}: drawing {row}page.html")
    script:
        "../scripts/stages/draw_page.py"


use rule draw_page as draw_overlay with:
    output:
        f"{EXPORTS}overlay.mp4",
    log:
        f"{LOGS}/{{row}}draw_overlay.log",
    message:
        announce("{sequence}: drawing {row}overlay.mp4")


rule draw_methods:
    """Draw example poses and flows of the main methods, and the mean errors of all methods."""
    input:
        unpack(lambda w: example_results(choose_examples(study))),
        unpack(losses_and_true_flow),
        code=code("figures/draw_methods"),
        settings=settings("tables"),
        scores=all_scores,
    output:
        report(
            f"{DATASET}/figure.png",
            caption="../report/methods.rst",
            category="Dataset",
            labels={"shows": "the initial estimate and the methods"},
        ),
        f"{DATASET}/figure.pdf",
    log:
        f"{DATASET_LOGS}/draw_methods.log",
    # A cluster job would read its parameters from the config again, which may have changed by then.
    localrule: True
    conda:
        ENVIRONMENT
    params:
        contents=lambda w: dataset.describe_tables(),
        examples=lambda w: [method.name for method in choose_examples(study)],
    message:
        announce("Drawing the figure of the methods")
    script:
        "../scripts/stages/draw_methods.py"


rule draw_cycles:
    """Draw a flow before and after the paper's finetuning, and plot its error against the cycles."""
    input:
        unpack(lambda w: example_results(choose_finetuned(study))),
        code=code("figures/draw_cycles"),
        settings=settings("tables"),
        scores=all_scores,
    output:
        report(
            f"{DATASET}/cycles.png",
            caption="../report/cycles.rst",
            category="Dataset",
            labels={"shows": "the flow in the paper's cycles"},
        ),
    log:
        f"{DATASET_LOGS}/draw_cycles.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        contents=lambda w: dataset.describe_tables(),
        examples=lambda w: [method.name for method in choose_finetuned(study)],
    message:
        announce("Drawing the figure of the cycles")
    script:
        "../scripts/stages/draw_cycles.py"
