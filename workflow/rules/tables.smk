# Errors of each frame and joint, and their means in tables.
rule pose_scores:
    """How far the poses of all cycles are from the ground truth and the detections."""
    input:
        truth=result("truth.h5"),
        poses=poses,
        keypoints=result("keypoints.h5"),
    output:
        f"{CACHE}/pose_scores.h5",
    log:
        f"{LOGS}/pose_scores.log",
    conda:
        ENVIRONMENT
    params:
        code=code_digest("score_poses.py"),
    script:
        "../scripts/score_poses.py"


# Separate from pose_scores: a new metric of poses needs no flows, which may be deleted.
rule flow_scores:
    """How far a cycle's flow is from the true motion, and from that of its pose."""
    input:
        truth=result("truth.h5"),
        true_flow=true_flow,
        pose=lambda w: sequence(w).pose(int(w.cycle)),
        flow=lambda w: sequence(w).flow(int(w.cycle)),
        # For the photometric error, on the same pixels in every cycle.
        frames=result("frames.h5"),
        estimate=result("pose_0.h5"),
        keypoints=result("keypoints.h5"),
    output:
        f"{CACHE}/flow_scores_{{cycle}}.h5",
    log:
        f"{LOGS}/flow_scores_{{cycle}}.log",
    wildcard_constraints:
        # Cycle 0, too.
        cycle=r"\d+",
    conda:
        ENVIRONMENT
    params:
        paper=is_paper,
        code=code_digest("score_flow.py"),
    script:
        "../scripts/score_flow.py"


rule table:
    """Mean metrics of every sequence and cycle, and for Human3.6M of every action."""
    input:
        check_human36m,
        poses=expand(f"{CACHE}/pose_scores.h5", sequence=SEQUENCES),
        # All cycles of a sequence, then those of the next one.
        flows=expand(
            f"{CACHE}/flow_scores_{{cycle}}.h5",
            sequence=SEQUENCES,
            cycle=range(config["cycles"] + 1),
        ),
    output:
        # `update` keeps the old table if the job fails.
        csv=report(
            update(f"{TABLES}/table.csv"),
            caption="../report/table.rst",
            category="Table",
            labels={"shows": "means of every sequence and cycle"},
        ),
        md=update(f"{TABLES}/table.md"),
        by_action=update(
            multiext(f"{TABLES}/by_action", ".csv", ".md", ".tex")
            if config["human36m"]
            else []
        ),
    log:
        f"{FOLDER}/logs/{DATASET}/table.log",
    # This job is too short for the queue of a cluster.
    localrule: True
    conda:
        ENVIRONMENT
    params:
        dataset=DATASET,
        sequences=list(SEQUENCES),
        left_out=dataset.left_out,
        recordings={
            name: [item.get("subject", ""), item.get("action", "")]
            for name, item in SEQUENCES.items()
            if "subject" in item or "action" in item
        },
        code=code_digest("make_table.py"),
    script:
        "../scripts/make_table.py"


rule current_table:
    """The table of this config, at a path that is the same for all configs."""
    input:
        # Another data set changes this path, so Snakemake runs the job again.
        f"{TABLES}/table.csv",
    output:
        csv=update(f"{FOLDER}/table.csv"),
        md=update(f"{FOLDER}/table.md"),
    log:
        f"{FOLDER}/logs/table.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        code=code_digest("join_tables.py"),
    script:
        "../scripts/join_tables.py"


# The tables of this config and of all other data sets in the results, as one. Only made on request.
use rule current_table as all_runs with:
    input:
        lambda w: with_earlier_runs([f"{TABLES}/table.csv"], FOLDER, "*/table.csv"),
    output:
        csv=update(f"{FOLDER}/all_runs.csv"),
        md=update(f"{FOLDER}/all_runs.md"),
    log:
        f"{FOLDER}/logs/all_runs.log",


rule summary:
    """Mean metrics of the data set in every cycle, with intervals, for papers."""
    input:
        poses=rules.table.input.poses,
        flows=rules.table.input.flows,
    output:
        csv=update(f"{TABLES}/summary.csv"),
        md=update(f"{TABLES}/summary.md"),
        tex=report(
            update(f"{TABLES}/summary.tex"),
            caption="../report/summary.rst",
            category="Data set",
            labels={"shows": "means and intervals, for LaTeX"},
        ),
    log:
        f"{FOLDER}/logs/{DATASET}/summary.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        dataset=DATASET,
        sequences=list(SEQUENCES),
        code=code_digest("make_summary.py"),
    script:
        "../scripts/make_summary.py"


rule verify:
    """Check that results and their inputs have not changed since the results were written."""
    log:
        f"{FOLDER}/logs/verify.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        folder=FOLDER,
    script:
        "../scripts/verify_results.py"
