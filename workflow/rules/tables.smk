# Errors of each frame and joint, and their means in tables.
from flowpose.pipeline import name_method


def all_poses(wildcards):
    """The distinct poses of all cycles."""
    sequence = sequence_of(wildcards)
    cycles = range(sequence.settings.cycles + 1)
    return list(dict.fromkeys(pose_after(sequence, cycle) for cycle in cycles))


rule score_poses:
    """How far the poses of all cycles are from the ground truth and the detections."""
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


def scored_cycle(wildcards):
    """The pose and the flow after a cycle. If our method finetunes the network, its flow, too."""
    sequence, cycle = sequence_of(wildcards), int(wildcards.cycle)
    inputs = {"pose": pose_after(sequence, cycle), "flow": flow_after(sequence, cycle)}
    if not sequence.is_paper and sequence.settings.flow.adaptation == "finetune":
        inputs["network_flow"] = locate(
            sequence, f"network_flow_{cycle}.h5" if cycle else "flow_0.h5"
        )
    return inputs


rule score_flow:
    """How far a cycle's flow is from the true motion, and from that of its pose."""
    input:
        unpack(scored_cycle),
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


def sequences_of(variants):
    """All sequences of the first variant, then those of the next one."""
    titles = (f"{variant}/{name}" for variant in variants for name in dataset.sequences)
    return list(map(dataset.sequence, titles))


def pose_scores_of(variants):
    return [locate(sequence, "pose_scores.h5") for sequence in sequences_of(variants)]


def flow_scores_after(sequence, cycle):
    return locate(sequence, f"flow_scores_{cycle}.h5")


def all_flow_scores(sequence):
    return [flow_scores_after(sequence, k) for k in range(sequence.settings.cycles + 1)]


def scores_of_methods(wildcards):
    sequences = sequences_of(dataset.methods)
    return {
        "poses": pose_scores_of(dataset.methods),
        "flows": [path for sequence in sequences for path in all_flow_scores(sequence)],
    }


def table_contents(wildcards):
    """What the tables show apart from the scores, such as the names of the sequences."""
    return dataset.describe_tables()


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


def scores_of_rows(wildcards):
    """The scores of all sequences of a row of the ablation, then those of the next one."""
    rows = dataset.ablation_rows
    return {
        "poses": pose_scores_of(row.variant for row in rows),
        "flows": [
            flow_scores_after(sequence, cycle)
            for row in rows
            for sequence in sequences_of([row.variant])
            for cycle in ((0, row.cycle) if row.has_flow else ())
        ],
    }


def describe_rows(wildcards):
    return [
        {name: value for name, value in vars(row).items() if name != "variant"}
        | {"method": name_method(dataset.variants[row.variant])}
        for row in dataset.ablation_rows
    ]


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


def other_tables(wildcards):
    """The tables of other data sets. This config could not make them again."""
    paths = sorted(Path(FOLDER).glob("*/table.csv"))
    return [given(str(path)) for path in paths if path.parent.name != DATASET]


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
