"""Describe the graphs of the workflow's rules for Graphviz, as a part of `make docs`.

There is one graph for the guided method, and one for the paper's method. Each is derived from a dry
run of Snakemake on a single sequence. `tools.generate` writes them to docs/images/rules.dot and
docs/images/rules_paper.dot.
"""

import re
import subprocess
import sys
import tempfile
from pathlib import Path

import yaml

from tools import ROOT

# The Graphviz file of each algorithm.
PICTURES = {"guided": ROOT / "docs/images/rules.dot", "paper": ROOT / "docs/images/rules_paper.dot"}
# These rules are left out of the graphs, because they only download, copy or collect files.
_HIDDEN_RULES = (
    "fetch_download",
    "unpack_download",
    "write_settings",
    "gather_scores",
    "copy_table",
)
# The rules of the paper's five stages.
_STAGES = {
    "1. Frames": "extract_frames",
    "2. Labels": "prepare_videopose3d_npz",
    "3. Estimates": "fetch_metro|fetch_dcpose",
    "4. Finetuning: first cycle": "finetune|estimate_finetuned_flow|refine_pose_paper",
    "Second cycle": ".*_again",
    "5. Errors": "score|make_tables",
}
# A dry run needs these files of Human3.6M to exist, but does not read them.
_HUMAN36M = "Videos/Walking.60457274.mp4", "MyPoseFeatures/D3_Positions/Walking.cdf"

# A rule, its inputs and its outputs.
Job = tuple[str, list[str], list[str]]


def make_config(algorithm: str) -> dict:
    """Make a config with one sequence and one method, so that the graph of its jobs is small.

    Args:
        algorithm: "paper" reduces config/h36m.yaml, with two cycles. "guided" reduces the demo.
    """
    name = "h36m" if algorithm == "paper" else "config"
    config = yaml.safe_load((ROOT / f"config/{name}.yaml").read_text())
    if algorithm == "paper":
        config["human36m"] |= {
            "subjects": ["S9"],
            "actions": ["Walking"],
            "raw": {"S9": "data/h36m/S9"},
        }
        return config | {"methods": [config["methods"][1] | {"cycles": 2}]}
    del config["sequences"]["cam04"]
    return config | {"methods": [{"algorithm": algorithm}]}


def plan_jobs(algorithm: str) -> list[Job]:
    """List the jobs that Snakemake would run for one sequence, by a dry run in a temporary folder.

    Args:
        algorithm: "paper" or "guided".

    Returns:
        The rule's name, the input files and the output files of each job that has inputs.
    """
    command = [sys.executable, "-m", "snakemake", "--dry-run", "--snakefile", ROOT / "Snakefile"]
    command += ["results/table.csv", "--configfile", "one.yaml"]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "one.yaml").write_text(yaml.safe_dump(make_config(algorithm)))
        for file in (Path(folder, "data/h36m/S9", name) for name in _HUMAN36M):
            file.parent.mkdir(parents=True)
            file.touch()
        plan = subprocess.check_output(command, cwd=folder, stderr=subprocess.STDOUT, text=True)
    jobs = re.findall(r"^(?:local)?rule (\w+):\n    input: (.*)\n    output: (.*)", plan, re.M)
    return [(rule, inputs.split(", "), outputs.split(", ")) for rule, inputs, outputs in jobs]


def find_parents(jobs: list[Job]) -> list[set[int]]:
    """Find the arrows of the job graph: the jobs on which each job directly depends.

    The jobs of `_HIDDEN_RULES` are skipped, but dependencies that pass through them count. An arrow
    that other arrows imply is left out (transitive reduction).

    Args:
        jobs: The rule's name, the input files and the output files of each job.

    Returns:
        For each job, the indices of its parents in `jobs`.
    """
    maker = {file: n for n, (*_, outputs) in enumerate(jobs) for file in outputs}

    def find_ancestors(n: int) -> set[int]:
        parents = {maker[file] for file in jobs[n][1] if file in maker}
        return parents.union(*map(find_ancestors, parents))

    shown = {n for n, (rule, *_) in enumerate(jobs) if rule not in _HIDDEN_RULES}
    ancestors = [find_ancestors(n) & shown for n in range(len(jobs))]
    return [own.difference(*(ancestors[n] for n in own)) for own in ancestors]


def draw_jobs(algorithm: str) -> str:
    """Describe the graph of a method's Snakemake rules in Graphviz's DOT language.

    Args:
        algorithm: "guided", or "paper", whose rules are also grouped into its five stages.

    Returns:
        The text of the .dot file. Each node shows a rule and its first output file.
    """
    jobs = sorted(plan_jobs(algorithm), key=lambda job: job[2])
    # The initial estimate is scored, too. Its arrows would only cross the picture.
    jobs = [job for job in jobs if "/scores/initial." not in job[2][0]]
    lines = [
        "graph [dpi=90, nodesep=0.25, ranksep=0.3, newrank=true]",
        'graph [fontname="sans bold", fontsize=12, labeljust=l]',
        'graph [style="rounded,filled", fillcolor="#eaf2fa", pencolor="#0072b2"]',
        'node [shape=box, style="rounded,filled", fillcolor=white, fontname=sans, fontsize=11]',
        "edge [color=gray30, arrowsize=0.7]",
    ]
    rules = []
    for (rule, _, outputs), parents in zip(jobs, find_parents(jobs), strict=True):
        if rule not in _HIDDEN_RULES:
            rules.append(rule)
            name = Path(outputs[0]).name
            file = {"score": "scores/*.h5"}.get(rule, "download" if "fetch" in rule else name)
            lines.append(f"{rule} [label=<<b>{rule}</b><br/>{file}>]")
            lines += [f"{jobs[parent][0]} -> {rule}" for parent in sorted(parents)]
    if algorithm == "paper":
        # The exact mode does not read the initial flow, which would otherwise lead nowhere.
        lines.append("estimate_flow -> score")
        # These invisible arrows put the first three stages in their order, from the top.
        lines.append("extract_frames -> prepare_videopose3d_npz -> fetch_metro [style=invis]")
    for n, (title, pattern) in enumerate(_STAGES.items() if algorithm == "paper" else ()):
        members = "; ".join(rule for rule in rules if re.fullmatch(pattern, rule))
        # The arrows come from above, except in the first three stages.
        keys = f'label="{title}"; labelloc={"t" if n < 3 else "b"}; rank=same'
        lines.append(f"subgraph cluster_{n} {{ {keys}; {members} }}")
    body = "".join(f"    {line}\n" for line in lines)
    return f"// `make docs` generates this file from the rules.\ndigraph {{\n{body}}}\n"
