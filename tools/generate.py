"""Write the parts of the documents that follow from the code: `make docs`.

These are the JSON schema, the tables of keys, formats and metrics, the API's reference, the
notebook, the figures in the README's text, and the pictures of the rules. A test fails if one of
them is out of date. Graphviz is needed only if the rules have changed.
"""

import json
import re
import subprocess
import tempfile
from collections import defaultdict
from collections.abc import Iterator, Mapping
from contextlib import chdir
from functools import cache
from pathlib import Path
from typing import Any, get_args

import yaml
from nbformat import v4 as notebook
from pydantic import BaseModel
from snakemake.api import SnakemakeApi
from snakemake.settings.types import ConfigSettings, OutputSettings, ResourceSettings

from flowpose.evaluation.metrics.sequence import METRICS
from flowpose.evaluation.tables.csv_tables import COUNTS
from flowpose.formats import FORMATS
from flowpose.settings import (
    EstimateSettings,
    FinetuningSettings,
    FlowSettings,
    PaperWeights,
    PoseModelSettings,
    TermSettings,
)
from flowpose.settings.flow import FinetuningWeights
from flowpose.settings.merging import flatten
from flowpose.settings.parts import FINETUNINGS, FLOWS, REFINEMENTS
from planning.configuration import (
    DEFAULTS,
    PROTOCOLS,
    Config,
    MethodEntry,
    SequenceEntry,
    SequenceSettings,
)
from planning.methods import Algorithm
from tools import ROOT
from tools.api_reference import describe_api
from tools.pages import make_table, replace_part
from tools.readme_figures import update_figures
from tools.rule_graphs import PICTURES, draw_jobs

_KEY_HEADING = ["key", "default", "meaning"]


@cache
def load_algorithms() -> dict[str, Algorithm]:
    """Read the algorithms from the rules. Their paths are those of the dataset `video`."""
    config, output = (
        ConfigSettings(config={"videos": "a.mp4"}),
        OutputSettings(enable_file_logging=False),
    )
    with tempfile.TemporaryDirectory() as folder, chdir(folder), SnakemakeApi(output) as api:
        handle = api.workflow(ResourceSettings(cores=1), config, snakefile=ROOT / "Snakefile")
        return handle._workflow.globals["ALGORITHMS"]


def make_schema() -> str:
    """Describe a config as users write it, for editors and other tools."""
    schema = Config.model_json_schema()
    # The model sees a config after its table of sequences was read.
    sequences = schema["properties"]["sequences"]
    schema["properties"]["sequences"] = {"anyOf": [sequences, {"type": "string"}]}
    # It leaves the keys of a refinement to the algorithm.
    models = filter(None, dict.fromkeys(item.refinement for item in load_algorithms().values()))
    refinements = [model.model_json_schema() for model in models]
    for refinement in refinements:
        schema["$defs"] |= refinement.pop("$defs", {})
    by_name = schema["properties"]["refinements"]["patternProperties"]
    by_name |= {pattern: {"anyOf": refinements} for pattern in by_name}
    presets = FlowSettings, FinetuningSettings, FinetuningWeights, PaperWeights, TermSettings
    for preset in (*refinements, *(schema["$defs"][model.__name__] for model in presets)):
        preset["properties"] = {key: _allow_list(own) for key, own in preset["properties"].items()}
    for name, value in flatten(DEFAULTS):
        section = schema["$defs"]["FrameSettings"] if name.startswith("frames.") else schema
        section["properties"][name.removeprefix("frames.")]["default"] = value
    header = "# `make docs` generates this file for editors. No run reads it.\n"
    dialect = {"$schema": "https://json-schema.org/draft/2020-12/schema"}
    return header + yaml.safe_dump(dialect | _drop_titles(schema), sort_keys=False, width=100)


def _allow_list(key: dict[str, Any]) -> dict[str, Any]:
    """Let the schema of a preset's key take a list of values, if they are numbers or widths."""
    types = {option.get("type") for option in key.get("anyOf", [key])}
    if not (types & {"number", "integer"} or "(px|%)" in key.get("pattern", "")):
        return key
    notes = {name: key.pop(name) for name in ("default", "description") if name in key}
    return {"anyOf": [key, {"type": "array", "items": key, "minItems": 1}], **notes}


def _drop_titles(schema: Any) -> Any:
    """pydantic gives each key a title, which only repeats its name."""
    if isinstance(schema, dict):
        return {key: _drop_titles(value) for key, value in schema.items() if key != "title"}
    return list(map(_drop_titles, schema)) if isinstance(schema, list) else schema


def list_keys(model: type[BaseModel], prefix: str = "") -> Iterator[list[str]]:
    """Yield the name, the default and the meaning of each key. Sections come last."""
    fields = model.model_fields.items()
    for name, field in sorted(fields, key=lambda item: item[1].description is None):
        if field.description is None:
            # An optional section is annotated as `Section | None`.
            section = (*get_args(field.annotation), field.annotation)[0]
            assert issubclass(section, BaseModel), f"describe {name} in a docstring below it"
            yield from list_keys(section, f"{prefix}{name}.")
        else:
            default = "required" if field.is_required() else format_value(field.default)
            yield [f"`{prefix}{name}`", default, " ".join(field.description.split())]


def format_value(value: Any) -> str:
    """Write a value as in a config; nothing if it is null or empty."""
    if value in (None, {}, []):
        return ""
    # No default needs quotes.
    return "`" + json.dumps(value).replace('"', "") + "`"


def describe_methods() -> str:
    """Make the tables of each algorithm's default presets, and of the keys of a method."""
    defaults = {name: algorithm.parts for name, algorithm in load_algorithms().items()}
    parts = [
        key for key in MethodEntry.model_fields if any(key in own for own in defaults.values())
    ]
    rows = []
    for name, own in defaults.items():
        cells = {part: format_value(value) or "same as `flow`" for part, value in own.items()}
        rows.append([f"`{name}`", *(cells.get(part, "") for part in parts)])
    heading = [f"`{key}`" for key in ("algorithm", *parts)]
    keys = [[key, meaning] for key, _, meaning in list_keys(MethodEntry)]
    return f"{make_table(heading, rows)}\n\n{make_table(['key', 'meaning'], keys)}"


def describe_parts(model: type[BaseModel], built_in: Mapping[str, Any]) -> str:
    """Make the tables of the built-in presets of one kind, and of their keys."""
    rows = [[f"`{name}`", format_value(keys) or "none"] for name, keys in built_in.items()]
    presets = make_table(["built-in preset", "differences from the defaults"], rows)
    return f"{presets}\n\n{make_table(_KEY_HEADING, list_keys(model))}"


def describe_sequence() -> str:
    """Make the table of the keys that only a sequence has, and name its other keys."""
    shared = SequenceSettings.model_fields
    own = [row for row in list_keys(SequenceEntry) if row[0].strip("`").split(".")[0] not in shared]
    names = ", ".join(f"`{name}`" for name in shared)
    overrides = f"A sequence can also override these [top-level keys](#keys): {names}."
    return f"{make_table(_KEY_HEADING, own)}\n\n{overrides}"


def describe_config() -> dict[str, str]:
    """Make the generated parts of docs/reference/config.md."""
    refinements = [
        f"#### For the algorithm `{name}`\n\n"
        + describe_parts(load_algorithms()[name].refinement, built_in)
        for name, built_in in REFINEMENTS.items()
    ]
    defaults = {f"`{name}`": format_value(value) for name, value in flatten(DEFAULTS)}
    keys = [[name, defaults.get(name, own), text] for name, own, text in list_keys(Config)]
    protocols = [[f"`{name}`", format_value(values)] for name, values in PROTOCOLS.items()]
    parts = {
        "methods": describe_methods(),
        "estimators": make_table(_KEY_HEADING, list_keys(EstimateSettings)),
        "flows": describe_parts(FlowSettings, FLOWS),
        "finetunings": describe_parts(FinetuningSettings, FINETUNINGS),
        "refinements": "\n\n".join(refinements),
        "keys": make_table(_KEY_HEADING, keys),
        "protocols": make_table(["section", "its own defaults"], protocols),
        "sequence": describe_sequence(),
    }
    # The links in the keys' descriptions start from the folder of the configs.
    return {name: text.replace("](../", "](../../") for name, text in parts.items()}


def describe_formats() -> str:
    """Make the table of formats."""
    kinds, keys = defaultdict(list), {}
    # A format that is read in the same way for several inputs has one row.
    for kind in ("pose", "keypoints", "truth", "true_flow"):
        for name, item in FORMATS[kind].items():
            row = f"`{name}`", item.load().__doc__.splitlines()[0].removeprefix("Read ")
            kinds[row].append(f"`{kind}`")
            own = [*map("`{}`".format, item.required), *map("(`{}`)".format, item.optional)]
            keys.setdefault(row, ", ".join(own))
    rows = ([", ".join(kinds[row]), row[0], keys[row], row[1]] for row in kinds)
    return make_table(["input", "`format`", "keys", "reads"], rows)


def describe_metrics() -> str:
    """Make the table of the columns of sequences.csv."""
    definitions = COUNTS | {metric.name: metric.definition for metric in METRICS}
    rows = [[f"`{name}`", text] for name, text in definitions.items()]
    return make_table(["column", "definition"], rows)


def make_notebook(page: str) -> str:
    """Turn a page into a notebook, whose code cells are the page's blocks of Python."""
    # The notebook draws its own pictures, and Jupyter starts it in its folder.
    parts = re.split(r"```python\n(.*?)```", re.sub(r"!\[.*\n", "", page), flags=re.DOTALL)
    parts[1] = (
        f'import os\n\nif os.path.exists("example.ipynb"):\n    os.chdir("../..")\n\n{parts[1]}'
    )
    cells = [
        (notebook.new_code_cell if n % 2 else notebook.new_markdown_cell)(text.strip(), id=str(n))
        for n, text in enumerate(parts)
        if text.strip()
    ]
    kernel = {"name": "python3", "display_name": "Python 3", "language": "python"}
    return (
        notebook.writes(notebook.new_notebook(cells=cells, metadata={"kernelspec": kernel})) + "\n"
    )


def make_files() -> dict[Path, str]:
    """Make the text of all files that follow from the code, except the pictures."""
    parts = {
        "docs/reference/config.md": describe_config(),
        "docs/reference/inputs.md": {"formats": describe_formats()},
        "docs/how-to/own-model.md": {
            "keys": make_table(_KEY_HEADING, list_keys(PoseModelSettings))
        },
        "docs/reference/terms.md": {"keys": make_table(_KEY_HEADING, list_keys(TermSettings))},
        "docs/reference/results.md": {"metrics": describe_metrics()},
    }
    files = {ROOT / "workflow/schemas/config.schema.yaml": make_schema()}
    files[ROOT / "docs/reference/api.md"] = describe_api()
    files[ROOT / "README.md"] = update_figures((ROOT / "README.md").read_text())
    files[ROOT / "docs/tutorials/example.ipynb"] = make_notebook(
        (ROOT / "docs/tutorials/example.md").read_text()
    )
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
    for algorithm, path in PICTURES.items():
        graph = draw_jobs(algorithm)
        if not path.exists() or path.read_text() != graph:
            picture = path.with_suffix(".png")
            subprocess.run(["dot", "-Tpng", "-o", picture], input=graph, text=True, check=True)
            path.write_text(graph)


if __name__ == "__main__":
    main()
