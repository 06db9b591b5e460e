# What a person does: ranges of motion, repetitions and steps, and a video and a page that show them.
rule motion:
    """The ranges of motion, repetitions and steps of a sequence."""
    input:
        unpack(pose_before_and_after),
    output:
        csv=f"{RESULTS}/motion.csv",
        md=f"{RESULTS}/motion.md",
    log:
        f"{LOGS}/motion.log",
    # After pose.csv.
    priority: POSE_PRIORITY - 1
    conda:
        ENVIRONMENT
    params:
        has_height=has_height,
        code=code_digest("measure_motion.py"),
    script:
        "../scripts/measure_motion.py"


rule motions:
    """The motion of all sequences, with a row for each."""
    input:
        expand(rules.motion.output.csv, sequence=SEQUENCES),
    output:
        csv=update(f"{TABLES}/motion.csv"),
        md=update(f"{TABLES}/motion.md"),
    log:
        f"{FOLDER}/logs/{DATASET}/motions.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        dataset=DATASET,
        code=code_digest("join_motions.py"),
    script:
        "../scripts/join_motions.py"


# That table with the videos of earlier runs. Only made on request.
use rule motions as all_motions with:
    input:
        lambda w: with_earlier_runs(rules.motions.input, TABLES, "*/motion.csv"),
    output:
        csv=update(f"{TABLES}/all_motions.csv"),
        md=update(f"{TABLES}/all_motions.md"),
    log:
        f"{FOLDER}/logs/{DATASET}/all_motions.log",


rule overlay:
    """The video of a sequence with its refined pose."""
    input:
        unpack(pose_before_and_after),
        video=video,
    output:
        f"{RESULTS}/overlay.mp4",
    log:
        f"{LOGS}/overlay.log",
    benchmark:
        f"{LOGS}/overlay.benchmark.tsv"
    conda:
        ENVIRONMENT
    threads: 4
    params:
        video=lambda w: sequence(w).entry["video"],
        fps=lambda w: sequence(w).entry["fps"],
        content=lambda w: content(video(w)),
        code=code_digest("draw_overlay.py"),
    script:
        "../scripts/draw_overlay.py"


rule page:
    """The overlay, the angles and the tables in a browser."""
    input:
        unpack(pose_before_and_after),
        overlay=rules.overlay.output[0],
    output:
        report(
            f"{RESULTS}/page.html",
            caption="../report/page.rst",
            category="Pages",
            labels={"sequence": "{sequence}", "shows": "motion"},
        ),
    log:
        f"{LOGS}/page.log",
    conda:
        ENVIRONMENT
    params:
        has_height=has_height,
        further_targets=lambda w: list_further_targets(dataset, w.sequence),
        code=code_digest("draw_page.py"),
    script:
        "../scripts/draw_page.py"
