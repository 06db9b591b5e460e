"""The rule that makes the comparison video, and the changes that re-run it."""

import numpy as np
from toy import N_FRAMES, SIDE, STEP
from video_files import decode

TARGET = "results/toy/right/comparison.mp4"


def test_it_is_made_by_name_and_by_its_own_code_and_inputs_alone(project):
    run = project.snakemake(target=TARGET)
    assert run.ok and run.jobs() == {"draw_comparison": 1}, run.text
    header, pictures = decode(project.folder / TARGET, range(N_FRAMES))
    assert header.video.n_frames == (N_FRAMES - 1) // STEP * STEP + 1 and header.video.fps == 50
    # The frame shows the enlarged video, and the area at its right is not empty.
    assert min(header.video.size) > 5 * SIDE
    assert np.ptp(pictures[0][:, -100:]) > 200
    # Without adaptation, the second pose is refined against the first flow.
    config = project.config
    project.write_config(
        config | {"flow": config["flow"] | {"adaptation": "none"}, "finetuning": {}}
    )
    assert project.planned(target=TARGET) == {"refine_pose": 1, "draw_comparison": 1}
    project.write_config(config)
    # Code of other pictures and of metrics does not matter.
    project.edit(
        "workflow/scripts/flowpose/viz/figures.py", "_MIN_RANGE_DEG = 30", "_MIN_RANGE_DEG = 40"
    )
    project.edit("workflow/scripts/flowpose/metrics/pose.py", "_PCK_MM = 150", "_PCK_MM = 99")
    assert project.planned(target=TARGET) == {}
    project.edit(
        "workflow/scripts/flowpose/motion/comparison_video.py",
        "_ORBIT_PERIOD_S = 8.0",
        "_ORBIT_PERIOD_S = 9.0",
    )
    assert project.planned(target=TARGET) == {"draw_comparison": 1}
