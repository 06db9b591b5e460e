# What a person does: ranges of motion, repetitions and steps, and a video and a page that show them.

MOTIONS = [f"{TABLES}/{name}/motion.csv" for name in dataset.reported]


rule measure_motion:
    """The ranges of motion, repetitions and steps of a sequence."""
    input:
        unpack(pose_before_and_after),
    output:
        csv=f"{RESULTS}/motion.csv",
        md=f"{RESULTS}/motion.md",
    log:
        f"{LOGS}/measure_motion.log",
    # After pose.csv.
    priority: POSE_PRIORITY - 1
    conda:
        ENVIRONMENT
    params:
        code=code_digest("measure_motion.py"),
    script:
        "../scripts/measure_motion.py"


rule join_motions:
    """The motion of all sequences, with a row for each."""
    input:
        MOTIONS,
    output:
        csv=update(f"{TABLES}/motion.csv"),
        md=update(f"{TABLES}/motion.md"),
    log:
        f"{FOLDER}/logs/{DATASET}/join_motions.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        dataset=DATASET,
        missing=list(dataset.missing),
        code=code_digest("join_motions.py"),
    script:
        "../scripts/join_motions.py"


rule all_motions:
    """That table with the videos of earlier runs."""
    input:
        lambda w: with_earlier_runs(MOTIONS, TABLES, "*/motion.csv"),
    output:
        csv=update(f"{TABLES}/all_motions.csv"),
        md=update(f"{TABLES}/all_motions.md"),
    log:
        f"{FOLDER}/logs/{DATASET}/all_motions.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        dataset=DATASET,
        missing=list(dataset.missing),
        code=code_digest("all_motions.py"),
    script:
        "../scripts/all_motions.py"


rule draw_overlay:
    """The video of a sequence with its refined pose. Several views are side by side."""
    input:
        unpack(pose_before_and_after),
        videos=videos,
    output:
        f"{RESULTS}/overlay.mp4",
    log:
        f"{LOGS}/draw_overlay.log",
    benchmark:
        f"{LOGS}/draw_overlay.benchmark.tsv"
    conda:
        ENVIRONMENT
    threads: 4
    params:
        fps=lambda w: [view.settings.fps for view in views(w)],
        content=content(videos),
        code=code_digest("draw_overlay.py"),
    script:
        "../scripts/draw_overlay.py"


rule draw_page:
    """The overlay, the angles and the tables in a browser."""
    input:
        unpack(pose_before_and_after),
        overlay=f"{RESULTS}/overlay.mp4",
    output:
        report(
            f"{RESULTS}/page.html",
            caption="../report/page.rst",
            category="Pages",
            labels={"sequence": "{sequence}", "shows": "motion"},
        ),
    log:
        f"{LOGS}/draw_page.log",
    conda:
        ENVIRONMENT
    params:
        further_targets=lambda w: list_further_targets(dataset, w.sequence),
        code=code_digest("draw_page.py"),
    script:
        "../scripts/draw_page.py"
