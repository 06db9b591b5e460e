"""The jobs of the toy project that depend on something, by their rules."""

TABLES = {"make_tables": 1, "all_runs": 1}
# The jobs of one cycle for each of the two sequences. The flow is that of the finetuned network.
FINETUNING = ("finetune", "estimate_flow")
LAST_CYCLE = dict.fromkeys(("refine_pose", "adapt_flow", *FINETUNING), 2)
CYCLES = dict.fromkeys(LAST_CYCLE, 4)
# Jobs that depend on the estimates of one sequence.
OF_ONE_ESTIMATE = {
    "assemble_estimates": 1,
    "extract_crops": 1,
    **dict.fromkeys(CYCLES, 2),
    "score_poses": 1,
    # This includes the first flow, because it is compared with the estimated pose.
    "score_flow": 3,
    **TABLES,
}
ALL_SCORES = {"score_poses": 2, "score_flow": 6, **TABLES}
# All metrics except those of the first flow.
LATER_SCORES = {"score_poses": 2, "score_flow": 4, **TABLES}
ALL_FLOWS = CYCLES | {"estimate_flow": 6} | ALL_SCORES
# All jobs from the first refinement of the pose.
ALL_POSES = CYCLES | LATER_SCORES
# All jobs from the first adaptation of the flow.
ALL_ADAPTED = ALL_POSES | {"refine_pose": 2}


# Edits (file, old text, new text), and the jobs that they re-run.
EDITS = [
    ("pose/refinement/energy.py", "from dataclasses", "import os\nfrom dataclasses", ALL_POSES),
    (
        "metrics/pose.py",
        "_PCK_MM = 150",
        "_PCK_MM = 100",
        {"score_poses": 2, **TABLES},
    ),
    (
        "metrics/flow.py",
        "PAPER_N_JOINTS = 32",
        "PAPER_N_JOINTS = 17",
        {"score_flow": 6, **TABLES},
    ),
    ("metrics/sequence_table.py", '"Frames that are used."', '"Frames used."', TABLES),
    (
        "flow/limbs.py",
        "POINTS_PER_LIMB = 22",
        "POINTS_PER_LIMB = 23",
        # The photometric error of every flow is measured on the limbs.
        ALL_ADAPTED | ALL_SCORES,
    ),
    (
        "flow/guidance.py",
        "_FADE_M = 0.05",
        "_FADE_M = 0.06",
        ALL_ADAPTED,
    ),
    (
        "datasets/joint_labels.py",
        "_M_PER_MM = 1e-3",
        "_M_PER_MM = 2e-3",
        {"assemble_truth": 2, **ALL_SCORES},
    ),
    # Readers: only the sequence that uses them.
    (
        "readers/poses.py",
        "len(MEDIAPIPE_33), 3)",
        "len(MEDIAPIPE_33), 3) * 2",
        OF_ONE_ESTIMATE,
    ),
    (
        "readers/paper.py",
        "return array.reshape(shape)",
        "return 1.1 * array.reshape(shape)",
        OF_ONE_ESTIMATE,
    ),
    ("datasets/h36m_names.py", '"Photo"', '"Picture"', TABLES),
]
