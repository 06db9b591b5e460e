"""What the profile for SLURM says of rules and re-runs."""

import re
from pathlib import Path

import yaml

ROOT = Path(__file__).parents[3]
SLURM, DEFAULT = (
    yaml.safe_load((ROOT / "profiles" / name / "config.yaml").read_text())
    for name in ("slurm", "default")
)
RULES = {
    rule: text
    for path in (ROOT / "workflow" / "rules").glob("*.smk")
    for rule, text in re.findall(r"^rule (\w+):\n((?: .*\n|\n)*)", path.read_text(), re.MULTILINE)
}
for path in (ROOT / "workflow" / "rules").glob("*.smk"):
    for rule, name in re.findall(r"^use rule (\w+) as (\w+)", path.read_text(), re.MULTILINE):
        RULES[name] = RULES[rule]


def test_gpus_for_the_rules_that_can_use_one():
    assert SLURM["set-resources"].keys() | SLURM["groups"].keys() <= RULES.keys()
    asked = {rule for rule, resources in SLURM["set-resources"].items() if "gpu" in resources}
    assert asked == {rule for rule, text in RULES.items() if "gpu=" in text}


def test_the_same_runs_again_as_on_one_machine():
    for key in ("rerun-triggers", "max-checksum-file-size", "rerun-incomplete", "keep-going"):
        assert SLURM[key] == DEFAULT[key]
