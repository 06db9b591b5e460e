# Errors of each frame and joint, and their means in tables.
from flowpose.pipeline import name_method
from planning.given_files import digest_files

EXPORTS["table.csv"] = [f"{FOLDER}/table.csv"]
other_tables = lambda w: [
    str(path)
    for path in sorted(Path(FOLDER).glob("*/table.csv"))
    if path.parent.name != DATASET
]


rule score_poses:
    """How far the poses of all cycles are from the ground truth and the detections."""
    input:
        truth=result("truth"),
        poses=poses,
        keypoints=result("keypoints"),
    output:
        f"{CACHE}/pose_scores.h5",
    log:
        f"{LOGS}/score_poses.log",
    conda:
        ENVIRONMENT
    params:
        code=code_digest("score_poses.py"),
    script:
        "../scripts/score_poses.py"


# Separate from score_poses: a new metric of poses needs no flows, which may be deleted.
rule score_flow:
    """How far a cycle's flow is from the true motion, and from that of its pose."""
    input:
        pose=lambda w: sequence(w).file(sequence(w).plan.poses[int(w.cycle)]),
        flow=lambda w: sequence(w).file(sequence(w).plan.flows[int(w.cycle)]),
        # If our method finetunes the network, its own flow is scored, too.
        network_flow=lambda w: (
            sequence(w).file(sequence(w).plan.network_flows[int(w.cycle)])
            if sequence(w).plan.network_flows
            else []
        ),
        truth=result("truth"),
        true_flow=true_flow,
        # For the photometric error, on the same pixels in every cycle.
        frames=result("frames"),
        estimate=result("pose_0"),
        keypoints=result("keypoints"),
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
        as_paper=lambda w: sequence(w).is_paper,
        code=code_digest("score_flow.py"),
    script:
        "../scripts/score_flow.py"


rule make_tables:
    """Mean metrics of every sequence and cycle, of the data set, and for Human3.6M of every action."""
    input:
        **dataset.score_files(),
        check=lambda w: data_check.for_tables(),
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
            multiext(f"{TABLES}/by_action", ".csv", ".md", ".tex")
            if config["human36m"]
            else []
        ),
    log:
        f"{FOLDER}/logs/{DATASET}/make_tables.log",
    # This job is too short for the queue of a cluster.
    localrule: True
    conda:
        ENVIRONMENT
    params:
        contents=dataset.describe_tables(),
        code=code_digest("make_tables.py"),
    script:
        "../scripts/make_tables.py"


if config["ablation"]:
    FURTHER_TARGETS.append(f"{TABLES}/ablation.csv")

    rule ablation:
        """Mean metrics of the variants of the config, and their differences."""
        input:
            check=lambda w: data_check.for_tables(),
            # All sequences of a row, then those of the next one.
            poses=[
                Path(TABLES, row.variant, name + dataset.cache, "pose_scores.h5")
                for row in dataset.ablation_rows
                for name in dataset.reported
            ],
            flows=[
                Path(
                    TABLES,
                    row.variant,
                    name + dataset.cache,
                    f"flow_scores_{row.cycle}.h5",
                )
                for row in dataset.ablation_rows
                for name in dataset.reported
            ],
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
            contents=dataset.describe_tables(),
            rows=[
                {
                    "name": row.name,
                    "method": name_method(dataset.variants[row.variant]),
                    "compared_with": row.compared_with,
                    "cycle": row.cycle,
                }
                for row in dataset.ablation_rows
            ],
            code=code_digest("ablation.py"),
        script:
            "../scripts/ablation.py"


rule all_runs:
    """This config's table at a path that is the same for all configs, and one of all data sets."""
    input:
        # Another data set changes these paths, so Snakemake runs the job again.
        multiext(f"{TABLES}/table", ".csv", ".md"),
    output:
        copies=multiext(f"{FOLDER}/table", ".csv", ".md"),
        joined=multiext(f"{FOLDER}/all_runs", ".csv", ".md"),
    log:
        f"{FOLDER}/logs/all_runs.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        # These are no inputs, as this config could not make them again.
        others=other_tables,
        content=lambda w: digest_files(other_tables(w)),
        code=code_digest("all_runs.py"),
    script:
        "../scripts/all_runs.py"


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
        "../scripts/verify.py"
