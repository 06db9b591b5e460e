"""Write the parts of the documents that follow from the code: `make docs`.

These are the JSON schema, the tables of keys, formats and metrics, and the pictures of the rules.
A test fails if one of them is out of date. Graphviz is needed only if the rules have changed.
"""

import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any, get_args

import yaml
from pages import ROOT, make_table, replace_part
from pydantic import BaseModel

from flowpose.formats import find_formats
from flowpose.metrics.sequence import METRICS
from flowpose.metrics.sequence_table import COUNTS
from flowpose.pipeline import make_plan
from flowpose.settings import Settings, VideoSettings
from flowpose.settings.merging import flatten
from flowpose.settings.presets import choose_defaults
from planning.configuration import Config, SequenceEntry

# The picture of each mode.
PICTURES = {"ours": ROOT / "docs/rules.dot", "paper": ROOT / "docs/rules_paper.dot"}
# These rules only fetch or copy files.
_HIDDEN_RULES = ("fetch_download", "unpack_download", "all_runs")


def make_schema() -> str:
    """Describe a config as users write it, for editors and other tools."""
    schema = Config.model_json_schema()
    # The model sees a config after its table of sequences was read, and its preset was applied.
    sequences = schema["properties"]["sequences"]
    schema["properties"]["sequences"] = {"anyOf": [sequences, {"type": "string"}]}
    finetuning = schema["properties"]["finetuning"]
    schema["properties"]["finetuning"] = {"anyOf": [finetuning, {"type": "null"}]}
    # A config may be added to another one, which has the required keys.
    del schema["required"]
    header = "# `make docs` generates this file for editors. No run reads it.\n"
    dialect = {"$schema": "https://json-schema.org/draft/2020-12/schema"}
    return header + yaml.safe_dump(dialect | schema, sort_keys=False, width=100)


def list_keys(model: type[BaseModel], prefix: str = "") -> Iterator[list[str]]:
    """Yield the name, the default and the meaning of each key. Sections come last."""
    fields = model.model_fields.items()
    for name, field in sorted(fields, key=lambda item: item[1].description is None):
        if field.description is None:
            # An optional section is annotated as `Section | None`.
            section = (*get_args(field.annotation), field.annotation)[0]
            assert issubclass(section, BaseModel), f"define {name} with key(default, meaning)"
            yield from list_keys(section, f"{prefix}{name}.")
        else:
            default = "required" if field.is_required() else format_value(field.default)
            yield [f"`{prefix}{name}`", default, field.description]


def format_value(value: Any) -> str:
    """Write a value as in a config; nothing if it is null or empty."""
    if value in (None, {}, []):
        return ""
    return f"`{value if isinstance(value, str) else json.dumps(value)}`"


def describe_config() -> dict[str, str]:
    """Make the generated parts of config/README.md."""
    heading = ["key", "default", "meaning"]
    shared = ", ".join(f"`{name}`" for name in VideoSettings.model_fields)
    own = [
        row
        for row in list_keys(SequenceEntry)
        if row[0].strip("`").partition(".")[0] not in VideoSettings.model_fields
    ]
    preset = flatten(choose_defaults({"preset": "video"}, Config.PRESETS))
    preset = [[f"`{name}`", format_value(value)] for name, value in preset]
    return {
        "keys": make_table(heading, list_keys(Config)),
        "sequence": f"{make_table(heading, own)}\n\nA sequence may also set its own {shared}.",
        "preset": make_table(["key", "default"], preset),
    }


def describe_formats() -> str:
    """Make the table of formats."""
    rows = [
        [
            f"`{kind}`",
            f"`{name}`",
            ", ".join(f"`{key}`" + " (optional)" * (key in item.optional) for key in item.keys),
            item.summary.removeprefix("Read "),
        ]
        for kind in ("pose", "keypoints", "truth", "true_flow")
        for name, item in find_formats()[kind].items()
    ]
    return make_table(["part", "`format`", "keys", "reads"], rows)


def describe_metrics() -> str:
    """Make the table of the columns of table.csv."""
    definitions = COUNTS | {metric.name: metric.definition for metric in METRICS}
    rows = [[f"`{name}`", text] for name, text in definitions.items()]
    return make_table(["column", "definition"], rows)


def plan_jobs(mode: str) -> list[tuple[str, list[str], list[str]]]:
    """Ask Snakemake for the jobs of one sequence. Each has its rule, its inputs and its outputs."""
    command = [sys.executable, "-m", "snakemake", "--dry-run", "--snakefile", ROOT / "Snakefile"]
    command += ["results/table.csv", "--configfile", "one_view.yaml"]
    config = yaml.safe_load((ROOT / "config/config.yaml").read_text()) | {"mode": mode}
    config["control"] = False
    del config["sequences"]["cam04"]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "one_view.yaml").write_text(yaml.safe_dump(config))
        plan = subprocess.check_output(command, cwd=folder, stderr=subprocess.STDOUT, text=True)
    jobs = re.findall(r"^(?:local)?rule (\w+):\n    input: (.*)\n    output: (.*)", plan, re.M)
    return [
        (rule, inputs.split(", "), outputs.split(", "))
        for rule, inputs, outputs in jobs
        if rule not in _HIDDEN_RULES
    ]


def draw_jobs(mode: str) -> str:
    """Describe the jobs of a mode for Graphviz. An arrow is left out if others imply it."""
    jobs = sorted(plan_jobs(mode), key=lambda job: job[2])
    maker = {file: n for n, (*_, outputs) in enumerate(jobs) for file in outputs}
    parents = [{maker[file] for file in inputs if file in maker} for _, inputs, _ in jobs]

    def find_ancestors(n: int) -> set[int]:
        return parents[n].union(*map(find_ancestors, parents[n]))

    stages = {
        step.stage.removeprefix("paper_")
        for step in make_plan(Settings.parse({"mode": mode})).steps.values()
    }
    lines = ["graph [dpi=90, nodesep=0.3, ranksep=0.25]", "edge [color=gray30, arrowsize=0.7]"]
    lines += ['node [shape=box, style="rounded,filled", color=gray40, fontname=sans, fontsize=11]']
    for n, (rule, _, outputs) in enumerate(jobs):
        label = f"<<b>{rule}</b><br/>{Path(outputs[0]).name}>"
        colour = "#fde3c8" if rule in stages else "#dbe9f6"
        lines.append(f'{n} [label={label}, fillcolor="{colour}"]')
        implied = set().union(*map(find_ancestors, parents[n]))
        lines += [f"{parent} -> {n}" for parent in sorted(parents[n] - implied)]
    body = "".join(f"    {line}\n" for line in lines)
    return f"// `make docs` generates this file from the rules.\ndigraph {{\n{body}}}\n"


def make_files() -> dict[Path, str]:
    """Make the text of all files that follow from the code, except the pictures."""
    parts = {
        "config/README.md": describe_config(),
        "docs/own-estimates.md": {"formats": describe_formats()},
        "docs/results.md": {"metrics": describe_metrics()},
    }
    files = {ROOT / "workflow/schemas/config.schema.yaml": make_schema()}
    for name, texts in parts.items():
        page = (ROOT / name).read_text()
        for part, text in texts.items():
            page = replace_part(page, f"make docs: {part}", text)
        files[ROOT / name] = page
    return files


def main() -> None:
    """Write all files."""
    for path, text in make_files().items():
        path.write_text(text)
    for mode, path in PICTURES.items():
        graph = draw_jobs(mode)
        if not path.exists() or path.read_text() != graph:
            picture = path.with_suffix(".png")
            subprocess.run(["dot", "-Tpng", "-o", picture], input=graph, text=True, check=True)
            path.write_text(graph)


if __name__ == "__main__":
    main()
