# Errors of each frame and joint, and their means in tables.
include: "functions/tables.smk"


rule score_poses:
    """How far the poses of all cycles, and a filtered one, are from the truth and the keypoints."""
    input:
        poses=all_poses,
        truth=shared("truth.h5"),
        keypoints=shared("keypoints.h5"),
        settings=settings_file(),
    output:
        f"{CACHE}/pose_scores.h5",
    log:
        f"{LOGS}/score_poses.log",
    conda:
        ENVIRONMENT
    script:
        "../scripts/score_poses.py"


rule score_flow:
    """How far a cycle's flow is from the true motion, and from that of its pose."""
    input:
        pose=pose_of_cycle,
        flow=flow_of_cycle,
        network_flow=network_flow_of_cycle,
        truth=shared("truth.h5"),
        true_flow=true_flow,
        # These give all cycles the same pixels for the photometric error.
        frames=shared("frames.h5"),
        estimate=shared("pose_0.h5"),
        keypoints=shared("keypoints.h5"),
        settings=settings_file(),
    output:
        f"{CACHE}/flow_scores_{{cycle}}.h5",
    log:
        f"{LOGS}/score_flow.{{cycle}}.log",
    wildcard_constraints:
        # Cycle 0, too.
        cycle=r"\d+",
    priority: in_order
    conda:
        ENVIRONMENT
    params:
        mode=setting("mode"),
    script:
        "../scripts/score_flow.py"


rule make_tables:
    """Mean metrics of every sequence and cycle, of the data set, and for Human3.6M of every action."""
    input:
        unpack(scores_of_methods),
        controls=lambda wildcards: pose_scores_of(dataset.controls.values()),
        check=finished_check,
        settings=settings_file(),
    output:
        csv=report(
            f"{TABLES}/table.csv",
            caption="../report/table.rst",
            category="Table",
            labels={"shows": "means of every sequence and cycle"},
        ),
        md=f"{TABLES}/table.md",
        summary_csv=f"{TABLES}/summary.csv",
        summary_md=f"{TABLES}/summary.md",
        summary_tex=report(
            f"{TABLES}/summary.tex",
            caption="../report/summary.rst",
            category="Data set",
            labels={"shows": "means and intervals, for LaTeX"},
        ),
        by_action=(
            multiext(f"{TABLES}/by_action", ".csv", ".md", ".tex") if config["human36m"] else []
        ),
    log:
        f"{FOLDER}/logs/{DATASET}/make_tables.log",
    # This job is too short for the queue of a cluster.
    localrule: True
    conda:
        ENVIRONMENT
    params:
        contents=table_contents,
    script:
        "../scripts/make_tables.py"


if config["ablation"]:

    rule ablation:
        """Mean metrics of the variants of the config, and their differences."""
        input:
            unpack(scores_of_rows),
            check=finished_check,
            settings=settings_file(),
        output:
            csv=report(
                f"{TABLES}/ablation.csv",
                caption="../report/ablation.rst",
                category="Ablation",
                labels={"shows": "as a table"},
            ),
            md=f"{TABLES}/ablation.md",
            tex=f"{TABLES}/ablation.tex",
        log:
            f"{FOLDER}/logs/{DATASET}/ablation.log",
        localrule: True
        conda:
            ENVIRONMENT
        params:
            contents=table_contents,
            rows=describe_rows,
        script:
            "../scripts/ablation.py"


rule all_runs:
    """This config's table at a path that is the same for all configs, and one of all data sets."""
    input:
        tables=multiext(f"{TABLES}/table", ".csv", ".md"),
        others=other_tables,
        settings=settings_file(),
    output:
        copies=multiext(f"{FOLDER}/table", ".csv", ".md"),
        joined=multiext(f"{FOLDER}/all_runs", ".csv", ".md"),
    log:
        f"{FOLDER}/logs/all_runs.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        dataset=DATASET,
    script:
        "../scripts/all_runs.py"


rule verify:
    """Check that the results are not damaged."""
    log:
        f"{FOLDER}/logs/verify.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        folder=FOLDER,
    script:
        "../scripts/verify.py"
