# Visualise the results: a web page and an overlay video for each sequence, a figure that compares
# all methods, a plot of the sweeps, and figures of the paper's cycles.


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
        links=linked_exports,
        trigger=run_if_missing(f"{EXPORTS}page.html", f"{EXPORTS}page.mp4"),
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
        heading=lambda w: UserTexts(title=f"{w.sequence}: {exported(w).name}"),
        parts=lambda w: {"algorithm": exported(w).algorithm, **exported(w).parts},
    message:
        announce("{sequence}: drawing {row}page.html")
    script:
        "../scripts/stages/draw_page.py"


use rule draw_page as draw_overlay with:
    input:
        unpack(exported_poses),
        unpack(flows_of_page),
        unpack(evaluation),
        code=code("figures/draw_page"),
        method=settings("{row}method"),
        estimator=exported_estimator,
        video=video,
    output:
        f"{EXPORTS}overlay.mp4",
    log:
        f"{LOGS}/{{row}}draw_overlay.log",
    message:
        announce("{sequence}: drawing {row}overlay.mp4")


rule draw_methods:
    """Draw example poses and flows of the main methods, and the mean errors of all methods."""
    input:
        unpack(lambda w: example_results(choose_examples(comparison), choose_sequence(dataset))),
        unpack(losses_and_true_flow),
        code=code("figures/draw_methods"),
        settings=settings("tables"),
        scores=all_scores,
        trigger=run_if_missing(f"{DATASET}/figure.png", f"{DATASET}/figure.pdf"),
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
        contents=lambda w: UserTexts(dataset.describe_tables()),
        examples=lambda w: UserTexts(names=[method.name for method in choose_examples(comparison)]),
        trained=lambda w: UserTexts(name=getattr(choose_trained(comparison), "name", "")),
    message:
        announce("Drawing the figure of the methods")
    script:
        "../scripts/stages/draw_methods.py"


rule draw_sweep:
    """Plot each error against each setting for which a preset has a list of values."""
    input:
        code=code("figures/draw_sweep"),
        settings=settings("tables"),
        scores=swept_scores,
        trigger=run_if_missing(f"{DATASET}/sweep.png", f"{DATASET}/sweep.pdf"),
    output:
        report(
            f"{DATASET}/sweep.png",
            caption="../report/sweep.rst",
            category="Dataset",
            labels={"shows": "the errors against the swept values"},
        ),
        f"{DATASET}/sweep.pdf",
    log:
        f"{DATASET_LOGS}/draw_sweep.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        contents=lambda w: UserTexts(dataset.describe_tables()),
    message:
        announce("Drawing the figure of the sweep")
    script:
        "../scripts/stages/draw_sweep.py"


rule draw_cycles:
    """Draw a sequence's pose and flow before and after the paper's method, and each cycle's error."""
    input:
        unpack(lambda w: example_results(choose_finetuned(comparison), w.sequence)),
        unpack(lambda w: shown_target(w.sequence)),
        code=code("figures/draw_cycles"),
        settings=settings("cycles"),
        scores=lambda w: cycles_of([w.sequence]),
    output:
        report(
            f"{SEQUENCE}/cycles.png",
            caption="../report/cycles.rst",
            category="Cycles",
            labels={"sequence": "{sequence}"},
        ),
    log:
        f"{LOGS}/draw_cycles.log",
    # This job is too short for the queue of a cluster.
    localrule: True
    conda:
        environment_of_target
    message:
        announce("{sequence}: drawing cycles.png")
    script:
        "../scripts/stages/draw_cycles.py"


use rule draw_cycles as draw_mean_cycles with:
    input:
        unpack(lambda w: example_results(choose_finetuned(comparison), choose_sequence(dataset))),
        unpack(lambda w: shown_target(choose_sequence(dataset))),
        code=code("figures/draw_cycles"),
        settings=settings("cycles"),
        # This file changes with the list of sequences.
        sequences=settings("tables"),
        scores=lambda w: cycles_of(dataset.sequences),
    output:
        report(
            f"{DATASET}/cycles.png",
            caption="../report/cycles.rst",
            category="Dataset",
            labels={"shows": "the flow in the paper's cycles"},
        ),
    log:
        f"{DATASET_LOGS}/draw_cycles.log",
    message:
        announce("Drawing the figure of the cycles")
