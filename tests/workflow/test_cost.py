"""`check` states the disk. An exact finetuning of hours does not start by accident."""

import os
import re
from pathlib import Path

import av
import numpy as np
import pytest
import yaml
from plans import read_dataset
from toy import PAPER, ROOT, Project, copy_sources, new_project

from flowpose.labels.datasets.h36m_names import ACTIVITIES
from flowpose.settings import FinetuningSettings, FlowSettings
from planning.budget import describe_budget
from planning.cost import Extent, estimate_finetuning_job, estimate_flow_job
from planning.jobs import plan_jobs

# Human3.6M's test set has 59 sequences in VideoPose3D's labels, with 27,100 pairs. The
# longest has about 1,200.
N_PAIRS, LONGEST_PAIRS = 27_100, 1_174
H36M = "config/h36m.yaml"
NO_GPU = r"device: auto: .* ([\d,]+) core hours.*device=cpu"


def write_long_video(path: Path, n_pairs: int) -> None:
    """Write a video of Human3.6M's size by repeating one encoded frame."""
    with av.open(path, "w") as container:
        stream = container.add_stream("libx264", rate=50, width=1000, height=1002)
        frame = av.VideoFrame.from_ndarray(np.zeros((1002, 1000, 3), np.uint8))
        (packet,) = [*stream.encode(frame), *stream.encode()]
        for n in range(5 * n_pairs + 2):
            copy = av.Packet(bytes(packet))
            copy.stream, copy.time_base, copy.pts, copy.dts = stream, packet.time_base, n, n
            copy.duration, copy.is_keyframe = 1, True
            container.mux(copy)


@pytest.fixture(scope="module")
def h36m(tmp_path_factory) -> Project:
    """The test set with videos of the real lengths. Its other files are empty."""
    folder = tmp_path_factory.mktemp("cost") / "project"
    copy_sources(folder)
    write_long_video(folder / "long.mp4", LONGEST_PAIRS)
    write_long_video(folder / "short.mp4", (N_PAIRS - LONGEST_PAIRS) // 58)
    for subject in ("S9", "S11"):
        (videos := folder / "data" / "h36m" / subject / "Videos").mkdir(parents=True)
        for action in (name + take for name in ACTIVITIES for take in ("", " 1")):
            video = "long.mp4" if (subject, action) == ("S9", "Discussion 1") else "short.mp4"
            os.link(folder / video, videos / f"{action}.60457274.mp4")
    for name in ("data_3d_h36m.npz", "data_2d_h36m_gt.npz"):
        (folder / "data" / "h36m" / name).touch()
    return Project(folder, H36M)


@pytest.fixture(autouse=True)
def without_gpu(monkeypatch):
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "")


def read_disk(text: str) -> float:
    """The bytes of the frames and the flows that `check` has stated."""
    found = re.findall(r"^(?:frames|\w+ flows).* ([\d,.]+) ([MG]B)$", text, re.MULTILINE)
    assert found, text
    return sum(float(n.replace(",", "")) * {"MB": 1e6, "GB": 1e9}[unit] for n, unit in found)


def test_the_disk_grows_with_the_frames_and_counts_shared_flows_once(h36m):
    """The second sequence is as long as the first, but its frames have a quarter of the area."""
    video, frames = str(h36m.folder / "long.mp4"), {"step": 5, "jpeg": True, "max_side": None}
    sequences = {f"{n}": {"video": video, "frames": frames | {"width": n}} for n in (1000, 500)}
    methods = [
        {"algorithm": "paper", "flow": "raft-exact", "finetuning": "exact", "cycles": [1, 2]}
    ]
    config = {"sequences": sequences | {"bad": {"video": __file__}}, "methods": methods}

    def describe(step_px):
        dataset = read_dataset(config | {"crop": None, "flow_step_px": step_px})
        return describe_budget(plan_jobs(dataset, None, has_gpu=True), 4, opens_all=True)

    text = describe(0)
    assert "2,348 pairs" in text and re.search(r"\bbad\b", text)
    # The frames as JPEG, the initial flow, and those of both cycles.
    n_px = 1.25 * LONGEST_PAIRS * 1_002_000
    assert read_disk(text) == pytest.approx(n_px * (0.08 + 3 * 6.2), rel=0.01)
    assert read_disk(describe("1/16")) < n_px
    assert re.search(r"temporary.* 9\.4 GB", text)


def test_a_mean_video_asks_for_two_to_four_times_its_expected_gpu_hours():
    """docs/how-to/reproduce.md expects 100 hours for 59 videos."""
    flow, exact = FlowSettings(inference="exact"), FinetuningSettings(mode="exact")
    control = FinetuningSettings(mode="exact", max_steps=0)

    def ask(n_pairs, gpu=True):
        extent, options = Extent(n_pairs + 1, (1002, 1000)), {"threads": 4, "gpu": gpu}
        trainings = (exact, exact, control)
        jobs = [estimate_finetuning_job(extent, flow, item, **options) for item in trainings]
        jobs += 4 * [estimate_flow_job(extent, flow, **options)]
        return [job.choose_minutes(4) for job in jobs]

    mean = ask(N_PAIRS // 59)
    assert 2 < sum(mean) / (60 * 100 / 59) < 4
    assert mean[0] > 5 * mean[2]
    assert ask(LONGEST_PAIRS)[0] > 2 * mean[0] and ask(N_PAIRS // 59, gpu=False)[0] > 20 * mean[0]


@pytest.mark.slow
def test_check_computes_nothing_and_outdates_nothing(project):
    run = project.snakemake(target="check")
    assert run.ok and run.jobs() == {"check": 1} and "8 pairs" in run.text, run.text
    assert project.planned() == {} and project.planned(target="check") == run.jobs()


@pytest.mark.release
def test_check_names_each_download_that_fails_and_where_to_put_it(project):
    downloads = {name: {"url": f"http://127.0.0.1:1/{name}.pth"} for name in ("one", "two")}
    small = project.config["flows"]["small"]
    flows = {
        name: small | {"weights": f"resources/downloads/{name}/{name}.pth"} for name in downloads
    }
    methods = [PAPER | {"flow": list(flows)}]
    project.write_config(
        project.config | {"downloads": downloads, "flows": flows, "methods": methods}
    )
    run = project.snakemake(target="check")
    assert not run.ok
    for name in downloads:
        assert f"resources/downloads/{name}/fetched/{name}.pth" in run.text, run.text


@pytest.fixture
def long_training(project):
    """The toy with an exact finetuning of 8 hours, which fails before its first step."""
    project.keep_only("right")
    project.set("device", "auto")
    project.set("finetunings", {"exact": {"epochs": 5000}})
    project.set("methods", [PAPER | {"finetuning": "exact", "cycles": 1}])
    stop = "raise ValueError('the training begins'); loss = finetune("
    project.edit("workflow/scripts/stages/finetune.py", "loss = finetune(", stop)
    return project


@pytest.mark.slow
def test_an_exact_finetuning_of_hours_stops_at_once_unless_the_cpu_is_asked_for(long_training):
    run = long_training.snakemake()
    assert not run.ok and not run.jobs() and re.search(NO_GPU, run.text)[1] == "8", run.text
    assert long_training.planned()["finetune"] == 1
    run = long_training.snakemake("--config", "device=cpu")
    assert "ValueError: the training begins" in run.text, run.text


@pytest.mark.release
def test_its_job_stops_too_but_other_targets_run(long_training):
    """In a module, nothing is checked at the start."""
    run = long_training.snakemake("--no-hooks")
    assert run.jobs()["finetune"] == 1 and re.search(NO_GPU, run.text)[1] == "8", run.text
    run = long_training.snakemake("--force", target="results/toy/right/truth.h5")
    assert run.ok and run.jobs() == {"assemble_truth": 1}, run.text


@pytest.mark.slow
def test_a_finetuning_needs_no_temporary_folder_and_gets_more_time_in_its_second_attempt(project):
    """The job's temporary folder is gone, and the first attempt fails."""
    project.set("finetunings.fast", {"mode": "exact", "epochs": 1})
    fault = "print(f'runtime={snakemake.resources.runtime}', flush=True); Path('scratch').rmdir(); "
    fault += "Path('tried').exists() or (Path('tried').touch(), 1 / 0)\n"
    project.edit("workflow/scripts/stages/finetune.py", "keep_freed_memory()\n", fault)
    options = ["--retries", "1", "--set-resources", "finetune:tmpdir=scratch"]
    run = project.snakemake(*options, target="results/toy/right/paper/toy.small.fast/weights_1.pt")
    assert run.ok, run.text
    assert re.findall(r"runtime=(\d+)", run.text) == ["12", "24"]


def test_the_ablation_of_the_papers_terms_shares_the_first_finetuning(h36m):
    """Five rows repeat the second finetuning, and four both. The control has only the first."""
    project = Project(h36m.folder, [H36M, "config/ablation_paper.yaml"])
    planned, n = project.planned("--config", "human36m={actions: [Photo 1]}"), 2
    for rule in ("extract_frames", "assemble_estimates", "estimate_flow"):
        assert planned[rule] == n
    assert planned["finetune"] == planned["estimate_finetuned_flow"] == n * (1 + 4 + 1)
    assert planned["finetune_again"] == planned["estimate_finetuned_flow_again"] == n * (1 + 5 + 4)


@pytest.mark.release
def test_a_real_run_takes_about_the_disk_that_check_has_stated(tmp_path, downloads):
    demo = yaml.safe_load((ROOT / "config" / "config.yaml").read_text())["sequences"]["cam01"]
    config = {
        "dataset": "real",
        "frames": {"first": 0, "step": 3, "count": 10, "width": 600},
        "sequences": {"a": demo | {"video": str(downloads(demo["video"]))}},
        "methods": [{"algorithm": "guided", "flow": "dis"}],
    }
    run = new_project(tmp_path, config).snakemake(
        target=["check", "results/real/a/guided/mediapipe.dis.guided/dis/flow_1.h5"]
    )
    assert run.ok, run.text
    files = [*tmp_path.glob("results/real/a/frames.h5"), *tmp_path.glob("results/**/flow_*.h5")]
    # The estimate is for a small person before a still background, and this crop is tight.
    assert 1 < sum(path.stat().st_size for path in files) / read_disk(run.text) < 2
