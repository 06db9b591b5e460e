"""The jobs of the toy project that depend on something, by their rules.

The counts are for the target results/table.csv. They leave out the rule `write_settings`.
"""


def without_settings(jobs: dict[str, int]) -> dict[str, int]:
    """The jobs of a run that compute something."""
    return {rule: count for rule, count in jobs.items() if rule != "write_settings"}


TABLES = {"make_tables": 1, "copy_table": 1}
# Each of the two sequences has the first estimate and three methods.
ALL_SCORES = {"score": 8, **TABLES}
# Our method from its flow on the crops, and from its pose.
ALL_ADAPTED = {"adapt_flow": 2, "score": 2, **TABLES}
ALL_POSES = ALL_ADAPTED | {"refine_pose": 2}
# The paper's method from its pose, and from its first finetuning.
LAST_CYCLE = {"finetune_again": 2, "estimate_finetuned_flow_again": 2}
PAPER_POSES = {"optimise_pose": 2, **LAST_CYCLE, "score": 2, **TABLES}
ALL_FINETUNED = PAPER_POSES | {"finetune": 2, "estimate_finetuned_flow": 2}
# All jobs from the first flow. The filter has none.
ALL_FLOWS = ALL_POSES | ALL_FINETUNED | {"estimate_flow": 2, "score": 6}
# The jobs that depend on the estimates of one sequence.
OF_ONE_ESTIMATE = dict.fromkeys(
    ["assemble_estimates", "extract_crops", "filter_pose", *ALL_POSES, *ALL_FINETUNED], 1
) | {"score": 4}

# Edits (file, old text, new text), and the jobs that they re-run.
EDITS = [
    ("pose/refinement/energy.py", "from dataclasses", "import os\nfrom dataclasses", ALL_POSES),
    ("metrics/pose.py", "_PCK_MM = 150", "_PCK_MM = 100", ALL_SCORES),
    ("metrics/flow.py", "PAPER_N_JOINTS = 32", "PAPER_N_JOINTS = 17", ALL_SCORES),
    ("tables/csv_tables.py", '"Frames that are used."', '"Frames used."', TABLES),
    # The photometric error of every flow is measured on the limbs.
    (
        "flow/adaptation/limbs.py",
        "POINTS_PER_LIMB = 22",
        "POINTS_PER_LIMB = 23",
        ALL_ADAPTED | ALL_SCORES,
    ),
    ("flow/adaptation/guidance.py", "_FADE_M = 0.05", "_FADE_M = 0.06", ALL_ADAPTED),
    (
        "datasets/joint_labels.py",
        "_M_PER_MM = 1e-3",
        "_M_PER_MM = 2e-3",
        {"assemble_truth": 2, **ALL_SCORES},
    ),
    # Readers: only the sequence that uses them.
    ("readers/poses.py", "len(MEDIAPIPE_33), 3)", "len(MEDIAPIPE_33), 3) * 2", OF_ONE_ESTIMATE),
    (
        "readers/paper.py",
        "return array.reshape(shape)",
        "return 1.1 * array.reshape(shape)",
        OF_ONE_ESTIMATE,
    ),
    ("datasets/h36m_names.py", '"Photo"', '"Picture"', TABLES),
]
