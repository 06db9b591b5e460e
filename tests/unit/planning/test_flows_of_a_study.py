"""Which jobs read a flow, and in which step the flows are stored."""

import pytest
from plans import plan, read_dataset, touch

from flowpose.errors import InputError

PAPER = "results/video/a/paper/mediapipe.{}.{}"


@pytest.fixture(autouse=True)
def video(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("a.mp4", "my.py")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flow", "finetuning", "readers"),
    [
        ("raft-exact", "exact", set()),
        ("raft-exact", "frozen", {"finetune"}),
        ("raft", "fast", {"finetune", "estimate_finetuned_flow"}),
        ("own", "exact", {"finetune"}),
    ],
)
def test_a_job_declares_the_earlier_flow_only_if_it_reads_it(flow, finetuning, readers):
    config = {
        "videos": "a.mp4",
        "flows": {"own": {"model": "my.py:build"}},
        "finetunings": {"frozen": {"mode": "exact", "batch_norm": "frozen"}},
        "methods": [{"algorithm": "paper", "flow": flow, "finetuning": finetuning}],
    }
    jobs = plan(config, [f"{PAPER.format(flow, finetuning)}/paper/flow_2.h5"]).values()
    found = {job.rule for job in jobs if any(path[:-4].endswith("/flow_") for path in job.inputs)}
    assert found == {"refine_pose_paper", *readers, *(f"{rule}_again" for rule in readers)}


@pytest.mark.slow
@pytest.mark.parametrize(("finetuning", "n_jobs"), [("no-steps", 0), ("exact-no-steps", 2)])
def test_a_control_has_finetuning_jobs_only_if_it_adapts_batch_norm(finetuning, n_jobs):
    config = {"videos": "a.mp4", "methods": [{"algorithm": "paper", "finetuning": finetuning}]}
    jobs = plan(config, [flow := f"{PAPER.format('raft', finetuning)}/paper/flow_2.h5"])
    assert sum(job.rule.startswith("finetune") for job in jobs.values()) == n_jobs
    assert any(path.endswith("raft-sintel.pth") for path in jobs[flow].inputs) == (not n_jobs)


@pytest.mark.parametrize(("step", "note"), [("1/128", ""), (0, ""), ("1/16", "1/16 px")])
def test_the_tables_name_a_step_that_is_coarser_than_the_default(step, note):
    text = read_dataset({"videos": "a.mp4", "flow_step_px": step}).describe_tables()["note"]
    assert note in text and bool(text) == bool(note)


def test_another_step_is_refused():
    with pytest.raises(InputError, match=r"flow_step_px: .*1/16.*0\.05"):
        read_dataset({"videos": "a.mp4", "flow_step_px": 0.05})


def test_the_hidden_copies_of_a_mac_are_no_videos_of_human36m():
    touch(*(f"data/h36m/S9/Videos/{name}Walking 1.60457274.mp4" for name in ("", "._")))
    dataset = read_dataset({"dataset": "h36m", "human36m": {"subjects": ["S9"]}})
    assert list(dataset.sequences) == ["S9 Walking 1"]
