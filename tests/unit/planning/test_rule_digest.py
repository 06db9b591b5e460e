"""An edit of what a rule computes changes its digest, and no other edit does."""

import re
import shutil

import pytest

from flowpose.errors import InputError
from planning import rule_digest

RULES = rule_digest.RULES
KEYS = sorted(
    ".".join(filter(None, names))
    for path in RULES.glob("*.smk")
    for names in re.findall(r'=code\("(\w+)"(?:, "(\w+)")?\)', path.read_text())
)
COPY = "use rule refine_pose as mine with:\n    output: 'mine.h5'\n"
NEW = "ALGORITHMS['new'] = Algorithm(parts={}, pose='a')\nrule new:\n    input: FRAMES\n"


@pytest.fixture
def changed_by(tmp_path, monkeypatch):
    """Edit a copy of the real rules, and list the keys whose digests change."""

    def edit(file: str, old: str, new: str) -> set[str]:
        before = {key: rule_digest.digest_rules(key) for key in KEYS}
        folder = shutil.copytree(RULES, tmp_path / "rules")
        text = (folder / file).read_text()
        assert old in text
        (folder / file).write_text(text.replace(old, new, 1))
        monkeypatch.setattr(rule_digest, "RULES", folder)
        return {key for key in KEYS if rule_digest.digest_rules(key) != before[key]}

    return edit


@pytest.mark.parametrize(
    ("file", "old", "new", "keys"),
    [
        (
            "paper.smk",
            "otherwise=PAPER_FLOW.current",
            "otherwise=INITIAL_FLOW",
            "refine_pose_paper",
        ),
        ("paper.smk", "pose=PAPER_POSE.previous", "pose=INITIAL_POSE", "finetune.again"),
        ("paper.smk", "pose=INITIAL_POSE,", "pose=FILTERED_POSE,", "finetune"),
        ("guided.smk", "scripts/refine_pose.py", "other.py", "refine_pose refine_pose.again"),
        ("filter.smk", "    script:", "    params: window=3  # frames\n    script:", "filter_pose"),
        ("filter.smk", "    script:\n", "    run:\n        if input:\n          ", "filter_pose"),
        ("inputs.smk", "locate_raw()", "locate_raw(1)", "make_labels"),
        # A path and a function that rules use.
        (
            "guided.smk",
            "= CyclePaths(INITIAL_POSE",
            "= CyclePaths(None",
            "adapt_flow draw_pose_flow",
        ),
        ("common.smk", 'crop_area_px or "default"', "crop_area_px or 9", "adapt_flow"),
        # A copy that inherits its `code`.
        ("guided.smk", "rule extract_c", f"{COPY}    params: n=1\nrule extract_c", "refine_pose"),
    ],
)
def test_an_edit_of_the_meaning_changes_only_the_rules_that_it_concerns(
    changed_by, file, old, new, keys
):
    assert changed_by(file, old, new) == set(keys.split())


@pytest.mark.parametrize(
    ("file", "old", "new"),
    [
        ("filter.smk", '"""Smooth the pose over time."""', '"""input: smooth.\n\n    More."""'),
        ("filter.smk", "    output:\n        FILTERED_POSE,", "# why\n\n    output: FILTERED_POSE"),
        ("filter.smk", 'code("filter_pose"),', "code(\n'filter_pose',  # this\n  ),"),
        ("filter.smk", "    script:", "    threads: 3\n    resources: mem_mb=9\n    script:"),
        ("filter.smk", "rule filter_pose:", "rule smooth:  # a new name"),
        ("filter.smk", "rule filter_pose:", f"{NEW}\nrule filter_pose:"),
        ("guided.smk", "rule extract_crops:", f"{COPY}\nrule extract_crops:"),
        ("common.smk", "The input from the cycle before.", "The previous input."),
        ("common.smk", "process_mb + flow_mb // 2", "process_mb + flow_mb"),
        ("methods.smk", "    check_networks(", "    print("),
    ],
)
def test_other_edits_change_no_digest(changed_by, file, old, new):
    assert changed_by(file, old, new) == set()


def test_code_that_no_rule_names_is_an_error():
    with pytest.raises(InputError, match=r"code/filter_pose\.twice: no rule in .* has this input"):
        rule_digest.digest_rules("filter_pose.twice")
