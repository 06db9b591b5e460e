"""The API, the command and the workflow give a result the same doubts, fresh and reused."""

import json
import shutil
from pathlib import Path
from typing import get_args

import av
import cv2
import numpy as np
import pandas as pd
import pytest
from page_content import read_data
from textured_man import FOCAL_PX, JOINTS, SIZE, draw_frames, project
from toy import WHOLE_FRAMES, new_project
from video_files import write_video

import flowpose
from flowpose.doubts import DoubtKind
from flowpose.geometry.skeletons import METRO_14
from flowpose.io.storage.hdf5 import read_doubts
from flowpose.viz.summary import _DOUBTS

pytestmark = pytest.mark.slow

T = 8
# The model reports these kinds itself, because their real causes exclude each other.
REPORTED = {"person", "reflection", "sideways", "overridden"}
# The body is as small as a child's, and one frame is damaged.
OF_POSE = REPORTED | {"estimate", "frames"}
# The finetuning's learning rate is far too high.
OF_PAPER = OF_POSE | {"loss"}
# The labels are too large, and the true flow points the wrong way.
OF_TRUTH = {"labels", "flow"}
MODELS = f"""
import numpy as np
from flowpose.doubts import report_doubt

def pose(device):
    def estimate(frames):
        for kind in {sorted(REPORTED)}:
            report_doubt(kind, "the model doubts " + kind)
        yield from 0.45 * np.load("man.npz")["joints_3d"]
    return estimate
"""
ESTIMATOR = {
    "pose": {"model": "models.py:pose", "skeleton": "metro14"},
    "keypoints": {"format": "npz", "file": "man.npz"},
}
VIDEO = {"focal_length": f"{FOCAL_PX} px", "frames": {"step": 1}, "trust_inputs": True}
FINETUNING, REFINEMENT = {"epochs": 4, "learning_rate": 10.0}, {"steps": 2}
TABLES = "angles.csv", "peaks.csv", "pose.csv", "pose.npz", "pose.coco.json"
PIXELS = project(JOINTS[:T])
LABELS = 2.5 * PIXELS - 1.5 * PIXELS.mean(1, keepdims=True)
TRUE_FLOWS = np.full((T - 1, *SIZE[::-1], 2), 9, np.float32)


def write_inputs():
    write_video(video := Path("man.avi"), draw_frames()[:T], "mpeg4", fps=25, options={"b": "9M"})
    with av.open(video) as file:
        last = [packet for packet in file.demux() if packet.size][-2]
        end = last.pos + last.size
    content = bytearray(video.read_bytes())
    content[end - 60 : end - 20] = bytes(40)
    video.write_bytes(content)
    np.savez("man.npz", joints=METRO_14.joints, joints_2d=PIXELS, joints_3d=JOINTS[:T])
    np.savez("labels.npz", joints=METRO_14.joints, joints_2d=LABELS)
    Path("true").mkdir()
    for t, flow in enumerate(TRUE_FLOWS):
        cv2.writeOpticalFlow(f"true/{t}.flo", flow)
    Path("models.py").write_text(MODELS)
    shutil.copy(Path(__file__).parents[1] / "helpers/one_convolution.py", "network.py")


def read_kinds(path):
    """The kinds of doubts in any file that can have them; for a table, in its last row."""
    path = Path(path)
    match path.suffix:
        case ".html":
            (person,) = read_data(path)["people"]
            return {kind for kind, sentence in _DOUBTS.items() if sentence in person["caveats"]}
        case ".h5":
            return {doubt.kind for doubt in read_doubts(path)}
        case ".json":
            return set(json.loads(path.read_text())["annotations"][-1]["doubts"].split())
        case ".npz":
            return set(str(np.load(path)["doubts"]).split())
    return set(pd.read_csv(path, keep_default_na=False)["doubts"].iloc[-1].split())


def assert_kinds(kinds, folder, *names):
    assert {name: read_kinds(f"{folder}/{name}") for name in names} == dict.fromkeys(names, kinds)


def check_api():
    clip = flowpose.Clip.from_video("man.avi", estimator=ESTIMATOR, crop=None, **VIDEO)
    flows, poses, _ = flowpose.bootstrap(
        clip,
        cycles=1,
        flow={"model": "network.py:OneConvolution"},
        finetuning=FINETUNING,
        refinement=REFINEMENT,
    )
    for name in TABLES:
        flowpose.Person(clip, poses[1]).save(f"api/{name}")
    flows[1].save("api/flow.h5")
    flows[1].save("api/flo", "flo")
    assert_kinds(OF_PAPER, "api", *TABLES, "flow.h5", "flo/pixels.csv")
    assert {doubt.kind for doubt in flows[0].doubts} == {"frames"}
    truth = {"truth_2d": LABELS, "true_flows": np.full(flows[1].shape, 9.0)}
    table = flowpose.evaluate(clip, poses[1], flows=flows[1], **truth)
    assert [set(row.split()) for row in table["doubts"]] == [
        OF_POSE | OF_TRUTH,
        OF_PAPER | OF_TRUTH,
    ]


def check_command():
    keys = {"estimator": ESTIMATOR, "exports": ["coco", "flo"], "max_side": 100, **VIDEO}
    keys |= {"page": True, "jobs": 1}
    files = *(f"people/1/{name}" for name in TABLES[:-1]), TABLES[-1], "page.html"
    dates = []
    for heights, kinds in ([], OF_POSE), ([0.8], OF_POSE - {"estimate"}), ([], OF_POSE):
        table = flowpose.steps.extract_videos(
            {"man": "man.avi"}, "out", keys | {"heights": heights}
        )
        assert set(table["doubts"][0].split()) == kinds
        assert_kinds(kinds, "out/man", *files, "flow.h5", "flo/pixels.csv")
        dates.append(Path("out/man/model.h5").stat().st_mtime_ns)
    assert len(set(dates)) == 1


def check_workflow(study):
    exports = [*TABLES, "flow/flo", "page.html"]
    targets = ["results/table.csv", *(f"results/toy/man/{name}" for name in exports)]
    dates = []
    for height, gone in (None, set()), (0.8, {"estimate"}):
        study.set("height", height)
        run = study.snakemake(target=targets)
        assert run.ok, run.text
        assert_kinds(OF_PAPER - gone, "results/toy/man", *TABLES, "flow/flo/pixels.csv")
        scored = (OF_PAPER | OF_TRUTH) - gone
        assert_kinds(scored, "results/toy/man", "page.html")
        for name in "table.csv", "sequences.csv":
            rows = study.read_table(f"results/{name}").set_index("method")["doubts"]
            assert set(rows["mine"].split()) == scored
            assert set(rows["initial estimate"].split()) == scored - {"loss"}
        (model,) = Path("results/toy/man/models").glob("*.h5")
        dates.append(model.stat().st_mtime_ns)
    assert len(set(dates)) == 1
    study.set("height", 0.9)
    assert "assemble_estimates" not in study.planned(target=targets)


def test_each_kind_reaches_every_table_export_and_page(tmp_path, monkeypatch):
    # Only a study's tables have these two kinds: test_doubts_in_tables.py.
    assert set(get_args(DoubtKind)) - OF_PAPER - OF_TRUTH == {"unscored", "versions"}
    sequence = {"video": "man.avi", "true_flow": {"folder": "true"}}
    config = {
        "dataset": "toy",
        "device": "cpu",
        **WHOLE_FRAMES,
        **VIDEO,
        "sequences": {"man": sequence | {"truth": {"format": "npz", "file": "labels.npz"}}},
        "estimators": {"mine": ESTIMATOR},
        "flows": {"tiny": {"model": "network.py:OneConvolution"}},
        "finetunings": {"fast": FINETUNING},
        "refinements": {"paper": REFINEMENT},
        "methods": [
            {"name": "mine", "algorithm": "paper", "estimator": "mine", "flow": "tiny", "cycles": 1}
        ],
    }
    study = new_project(tmp_path / "study", config)
    monkeypatch.chdir(study.folder)
    write_inputs()
    check_api()
    check_command()
    check_workflow(study)
