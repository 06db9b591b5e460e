# Stage 5: compute each method's errors per frame and joint, and average them into the result tables.
GATHERED = f"{SEQUENCE}/scores/.gathered"
# The tables of the last run are copied to the top of the results.
COPIED_TABLES = "table.csv", "table.md", "sequences.csv"
COPIES = [f"{CONFIG.results}/{name}" for name in COPIED_TABLES]
BY_ACTION = ["by_action.csv", "by_action.md"] if CONFIG.human36m else []
TABLES = *COPIED_TABLES, "main_table.md", "table.tex", "table.json", *BY_ACTION


rule score:
    """Compute all metrics of one method's final pose and flow in one video sequence."""
    input:
        unpack(scored_results),
        code=code("tables/score"),
        truth=TRUTH,
        trust=settings("sequences/{sequence}/truth"),
        trigger=run_if_missing(SCORES),
    output:
        SCORES,
    log:
        f"{LOGS}/score.{{method}}.log",
    wildcard_constraints:
        method=any_of(comparison.by_id),
    priority: SCORE_PRIORITY
    conda:
        ENVIRONMENT
    resources:
        runtime=short_minutes,
    message:
        announce("{sequence}: scoring {method}")
    script:
        "../scripts/stages/score.py"


rule score_true_flow:
    """Score the ground-truth flow like an estimate, to show what each flow metric can reach."""
    input:
        unpack(person_mask),
        code=code("tables/score_true_flow"),
        true_flow=TRUE_FLOW,
        frames=FRAMES,
        truth=TRUTH,
        trust=settings("sequences/{sequence}/truth"),
        trigger=run_if_missing(f"{SEQUENCE}/scores/truth.h5"),
    output:
        f"{SEQUENCE}/scores/truth.h5",
    log:
        f"{LOGS}/score_true_flow.log",
    priority: SCORE_PRIORITY
    conda:
        ENVIRONMENT
    resources:
        runtime=short_minutes,
    message:
        announce("{sequence}: scoring the true flow")
    script:
        "../scripts/stages/score_true_flow.py"


rule gather_scores:
    """Depend on all scores of a sequence, so that a cluster can compute them in one group job."""
    input:
        lambda w: scores_of(w.sequence),
    output:
        touch(GATHERED),
    log:
        f"{LOGS}/gather_scores.log",
    priority: SCORE_PRIORITY
    conda:
        ENVIRONMENT
    resources:
        runtime=short_minutes,
    message:
        announce("{sequence}: all methods are scored")
    shell:
        "exit 0"


rule make_tables:
    """Write the tables of mean errors and paired differences; for Human3.6M, also by action."""
    input:
        code=code("tables/make_tables"),
        settings=settings("tables"),
        scores=all_scores,
        gathered=gathered_scores,
        missing=missing_files,
        trigger=run_if_missing(*(f"{DATASET}/{name}" for name in TABLES)),
    output:
        csv=report(
            f"{DATASET}/table.csv",
            caption="../report/table.rst",
            category="Table",
            labels={"shows": "the mean errors of each method"},
        ),
        sequences=f"{DATASET}/sequences.csv",
        md=f"{DATASET}/table.md",
        main=f"{DATASET}/main_table.md",
        tex=report(
            f"{DATASET}/table.tex",
            caption="../report/summary.rst",
            category="Dataset",
            labels={"shows": "the main table as LaTeX"},
        ),
        description=f"{DATASET}/table.json",
        by_action=[f"{DATASET}/{name}" for name in BY_ACTION],
    log:
        f"{DATASET_LOGS}/make_tables.log",
    # This job is too short for the queue of a cluster.
    localrule: True
    conda:
        ENVIRONMENT
    params:
        contents=lambda w: UserTexts(dataset.describe_tables()),
    message:
        announce("Writing the tables")
    script:
        "../scripts/stages/make_tables.py"


rule copy_table:
    """Copy this dataset's tables to the top of the results folder, such as results/table.csv."""
    input:
        tables=[f"{DATASET}/{name}" for name in COPIED_TABLES],
        missing=missing_files,
        # The existing copy may be newer than this table, but belong to another dataset.
        trigger=lambda w: run_if_copies_differ(COPIES, DATASET),
    output:
        COPIES,
    log:
        f"{DATASET_LOGS}/copy_table.log",
    localrule: True
    conda:
        ENVIRONMENT
    message:
        announce("Copying the tables to the top of the results")
    script:
        "../scripts/stages/copy_table.py"
