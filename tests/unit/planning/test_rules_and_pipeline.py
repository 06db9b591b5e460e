"""The rules have the inputs of `flowpose.pipeline`, and variants share only what is the same."""

from functools import cache
from pathlib import Path

import pytest
import yaml
from plans import plan
from toy import ROOT

from flowpose.settings import merge
from planning import sharing
from planning.code_digest import digest_value
from planning.dataset import Dataset

METRO = {"format": "metro", "file": "metro.npz", "keypoints": "dcpose.json"}
CONFIG = {"dataset": "a", "sequences": {"b": {"video": "b.mp4", "estimates": METRO}}}
FINETUNED, EXACT = {"flow": {"adaptation": "finetune"}}, {"finetuning": {"mode": "exact"}}
METHODS = [
    {"cycles": 2},
    {"cycles": 2, "preset": "video", "pose": {"network": "depth.npz"}},
    {"cycles": 2, "flow": {"adaptation": "none"}, "pose": {"smooth": "gaussian"}},
    {"flow": {"model": "folder:flows", "crop_model": "raft_large", "weights": "raft.pth"}},
    FINETUNED | {"cycles": 2},
    FINETUNED | EXACT,
    {"mode": "paper", "cycles": 1},
    {"mode": "paper", "cycles": 3},
    {"mode": "paper"} | EXACT,
]
GIVEN = {
    "raft-sintel": "weights_0",
    "raft": "weights_0",
    "flows": "flow_folder",
    "depth": "depth_network",
}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def name_result(path: str) -> str:
    """Turn a path into the name that the pipeline has for it."""
    name = Path(path).name.partition(".")[0]
    return GIVEN.get(name, name)


@pytest.mark.parametrize("keys", METHODS)
def test_the_rules_and_the_api_take_the_same_steps(keys):
    jobs = plan(CONFIG | keys, ["results/a/table.csv", "results/a/b/figure.png"]).values()
    jobs = {name_result(job.outputs[0]): job for job in jobs}
    pipeline = Dataset(CONFIG | keys).sequence("b").plan
    rules = {step.stage.removeprefix("paper_") for step in pipeline.steps.values()}
    steps = {name: job for name, job in jobs.items() if job.rule in rules | {"finetune"}}
    assert steps.keys() == pipeline.steps.keys()
    for name, job in steps.items():
        step = pipeline.steps[name]
        assert job.rule == step.stage.removeprefix("paper_")
        assert {role: name_result(path) for role, path in job.inputs.items()} == step.inputs
        for section, values in step.settings.items() if job.rule != "import_flow" else ():
            expected = values | {"weights": None} if section == "flow" else values
            found = job.params[section]
            assert found == (found | expected if section == "finetuning" else expected)
        assert job.params.get("int8", False) == step.options.get("int8", False)
        assert (
            job.params.get("backward", True) == step.options.get("backward", True)
            or job.params["is_exact"]
        )
    poses = list(map(name_result, jobs["pose_scores"].inputs["poses"]))
    assert poses == list(dict.fromkeys(pipeline.poses))
    for k, (pose, flow) in enumerate(zip(pipeline.poses, pipeline.flows, strict=True)):
        inputs = jobs[f"flow_scores_{k}"].inputs
        found = [
            name_result(inputs[role]) for role in ("pose", "flow", "network_flow") if role in inputs
        ]
        assert found == [pose, flow, *pipeline.network_flows[k : k + 1]]


@pytest.mark.parametrize(
    ("file", "keys"),
    [
        ("ablation.yaml", {"mode": "both", "control": True}),
        ("ablation_paper.yaml", {"mode": "paper"}),
    ],
)
def test_a_variant_takes_a_result_of_another_only_if_its_own_would_be_the_same(
    monkeypatch, file, keys
):
    """Without sharing, each variant has its own jobs. They must have the same settings files."""
    rows = {"mine": {"estimates": {"pose": {"format": "npz", "file": "mine.npz"}}}}
    rows["weights"] = {"flow": {"weights": "other.pth"}}
    config = merge(yaml.safe_load((ROOT / "config" / file).read_text()), {"ablation": rows})
    config, target = merge(CONFIG | keys, config), "results/a/ablation.csv"

    def describe(job):
        """All that decides a result, whatever the folders of the earlier ones."""
        params = job.settings.get("params", {})
        if job.rule == "refine_pose":
            unused = ("pose.", "height") if params["mode"] == "paper" else "paper."
            params = {name: value for name, value in params.items() if not name.startswith(unused)}
        files = list(job.settings.get("files", ()))
        earlier = sorted(map(describe, job.earlier))
        return digest_value([job.rule, params, files, list(job.inputs), earlier])

    def list_scores(jobs):
        inputs = jobs[target].inputs
        return [describe(jobs[path]) for path in inputs["poses"] + inputs["flows"]]

    describe = cache(describe)
    shared = plan(config, [target])
    monkeypatch.setattr(sharing, "find_owner", lambda dataset, sequence, result: sequence)
    separate = plan(config, [target])
    assert list_scores(shared) == list_scores(separate)
    # And nothing is made twice.
    made = [
        (Path(path).name, describe(job))
        for path, job in shared.items()
        if job.wildcards.get("sequence")
    ]
    assert not [item for item in made if made.count(item) > 1] and len(made) < len(separate) / 2
