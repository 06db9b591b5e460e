"""Generate docs/reference/api.md, the reference of the Python API, from the docstrings of the
public names.

`make docs` calls `describe_api`. The docstrings are parsed with griffe, in Google's style.
"""

import inspect
import textwrap
from collections import defaultdict
from collections.abc import Iterator
from operator import attrgetter

import griffe

import flowpose
from tools import ROOT

_INTRODUCTION = """\
# The Python API

<!-- `make docs` writes this page from the docstrings. -->

After `pip install .`, `import flowpose` provides these names. For a flow network, install
`.[torch]`. [The example](../tutorials/example.md) shows how they work together. The examples below
use the following variables. Some also need `weights`, the path of a checkpoint of `raft_small`.

```python
import flowpose

video = flowpose.steps.fetch_demo_video()
clip = flowpose.Clip.from_video(video, frames={"rate": 10, "end": 0.5})
flows = flowpose.steps.estimate_flow(clip)
pose = flowpose.refine_pose(clip, flows)
```

If other programs use the same cores, set [four environment
variables](../how-to/cluster.md#a-busy-machine) first.

The classes in `flowpose.settings` have the keys of [a config](config.md):
`FrameSettings` (`frames`), `EstimateSettings` (`estimators`), `FlowSettings` (`flows`),
`FinetuningSettings` (`finetunings`), and `PoseSettings`, `PaperSettings` and `FilterSettings`
(`refinements`)."""
_STEPS = """estimate_flow adapt_flow filter_pose finetune estimate_finetuned_flow refine_pose_paper
load_raft save_raft mpjpe pa_mpjpe extract_video extract_videos report_finished list_videos
read_first_frames fetch_demo_video fetch_landmark_network"""
SECTIONS = {
    "A video": ["video_poses", "VideoPoses", "Person", "video_flow", "OpticalFlow", "InputError"],
    "The methods, on one person": [
        "Clip",
        "refine_pose",
        "Pose",
        "bootstrap",
        "Cycles",
        "evaluate",
    ],
    "Saved results": ["load", "Study", "Result"],
    "Single steps": [f"steps.{name}" for name in _STEPS.split()],
    "Training a network": ["losses.PaperEnergy"],
}
# Of these classes, the page shows only the listed members. The others are for internal use.
_MEMBERS = {
    "Person": [
        *("joints_world", "seen", "frames", "shot", "score", "sure"),
        *("angles", "angle_error", "uncertain", "save"),
    ],
    "Clip": ["from_video", "from_arrays", "to_skeleton"],
    "Pose": ["joints_camera", "joints_world", "estimated", "crop_axes"],
    "losses.PaperEnergy": ["__call__"],
}
_TITLES = {"returns": "Returns", "yields": "Yields"}
# For each argument's name and description, the first function of the page that has them.
Described = dict[tuple[str, str], str]


def describe_api() -> str:
    """Return the text of docs/reference/api.md in Markdown, with a section for each public function
    and class."""
    package = griffe.load("flowpose", search_paths=[ROOT / "workflow/scripts"])
    contents = (f"* **{title}:** " + ", ".join(map(_link, own)) for title, own in SECTIONS.items())
    blocks, described = [_INTRODUCTION, "\n".join(contents)], {}
    for title, names in SECTIONS.items():
        blocks.append(f"## {title}")
        for name in names:
            item = package[name].final_target if package[name].is_alias else package[name]
            blocks += [f"### `{name}`", *_describe(name, item, described)]
            blocks += _describe_members(name, item, described) if item.is_class else []
    return "\n\n".join(blocks) + "\n"


def _describe_members(name: str, item: griffe.Class, described: Described) -> Iterator[str]:
    """Yield the Markdown blocks for the documented public methods and properties of a class."""
    for key, member in item.all_members.items():
        is_shown = key in _MEMBERS[name] if name in _MEMBERS else not key.startswith("_")
        if is_shown and member.docstring:
            yield f"#### `{name}.{key}`"
            yield from _describe(f"{name}.{key}", member, described)


def _describe(name: str, item: griffe.Object, described: Described) -> Iterator[str]:
    """Yield the Markdown blocks for one function, class or property.

    A function begins with its signature. Each section of the docstring then becomes a paragraph, a
    list or a code block. `name` is the item's name below the package `flowpose`.
    """
    if item.is_function:
        yield f"```text\n{_format_signature(name)}\n```"
    options = dict.fromkeys(["returns_multiple_items", "returns_named_value"], False)
    for section in item.docstring.parse("google", **options):
        kind = section.kind.value
        if kind == "text":
            yield section.value
        elif kind == "examples":
            for part, text in section.value:
                yield text if part.value == "text" else f"```pycon\n{text}\n```"
        elif kind == "parameters":
            yield "**Arguments:**"
            yield "\n".join(_list_arguments(name, section.value, described))
        elif kind in ("returns", "yields"):
            yield f"**{_TITLES[kind]}:** {_join_lines(section.value[0].description)}"
        else:
            yield f"**{kind.capitalize()}:**"
            yield "\n".join(
                f"* `{getattr(entry, 'name', entry.annotation)}`: {_join_lines(entry.description)}"
                for entry in section.value
            )


def _list_arguments(
    name: str, arguments: list[griffe.DocstringParameter], described: Described
) -> Iterator[str]:
    """Yield the lines of a list of arguments, with links for those that the page has described."""
    repeated = defaultdict(list)
    for argument in arguments:
        text = _join_lines(argument.description)
        first = described.setdefault((argument.name, text), name)
        if first == name:
            yield f"* `{argument.name}`: {text}"
        else:
            repeated[first].append(f"`{argument.name}`")
    for first, names in repeated.items():
        yield f"* {', '.join(names)}: As in {_link(first)}."


def _link(name: str) -> str:
    """Link to the section of a public name."""
    return f"[`{name}`](#{name.replace('.', '').lower()})"


def _format_signature(name: str) -> str:
    """Format the signature of a public function, with its defaults but without type annotations.

    `name` is the function's name below the package `flowpose`, such as "steps.finetune". The
    docstring explains the types and shapes.
    """
    parameters = inspect.signature(attrgetter(name)(flowpose)).parameters.values()
    plain = [item.replace(annotation=item.empty) for item in parameters if item.name != "self"]
    return textwrap.fill(
        f"{name}{inspect.Signature(plain)}", 90, subsequent_indent="    ", break_on_hyphens=False
    )


def _join_lines(text: str) -> str:
    """Join the lines of a text into one line, with single spaces between the words."""
    return " ".join(text.split())
