"""What the profiles for clusters say of rules and re-runs."""

import re
from pathlib import Path

import yaml

ROOT = Path(__file__).parents[3]
SLURM, GENERIC, DEFAULT = (
    yaml.safe_load((ROOT / "profiles" / name / "config.yaml").read_text())
    for name in ("slurm", "generic", "default")
)
RULES = {
    rule: text
    for path in (ROOT / "workflow" / "rules").glob("*.smk")
    for rule, text in re.findall(r"^rule (\w+):\n((?: .*\n|\n)*)", path.read_text(), re.MULTILINE)
}
for path in (ROOT / "workflow" / "rules").glob("*.smk"):
    for rule, name in re.findall(r"^use rule (\w+) as (\w+)", path.read_text(), re.MULTILINE):
        RULES[name] = RULES[rule]


def test_the_profiles_name_only_rules_that_exist_and_leave_the_resources_to_these():
    assert SLURM["set-threads"].keys() | SLURM["groups"].keys() <= RULES.keys()
    assert "set-resources" not in SLURM
    assert all("runtime=" in text for text in RULES.values() if "gpu=" in text)


def test_the_profiles_differ_only_in_how_they_submit():
    def select(profile):
        shared = {key: value for key, value in profile.items() if "slurm" not in key}
        shared = {key: value for key, value in shared.items() if "generic" not in key}
        return shared | {
            "executor": "",
            "default-resources": {"gpu": 0} | profile["default-resources"],
        }

    assert select(SLURM) == select(GENERIC)


def test_the_same_runs_again_as_on_one_machine():
    for key in ("rerun-triggers", "max-checksum-file-size", "rerun-incomplete", "keep-going"):
        assert SLURM[key] == DEFAULT[key]
