"""The target `verify` finds results that are damaged or out of date."""

import re
import shutil
from contextlib import chdir

import h5py
from plans import make_graph

from flowpose.storage.provenance import verify
from planning.reruns import Reruns


def read_report(text: str, is_ok: bool) -> dict[str, str]:
    """Say what is wrong with each file in `results`, or "" if it is current."""
    lines = re.findall(r"^results/(.*?): (.*)$", text, re.MULTILINE)
    found = {path: "" if said == "current" else said for path, said in lines}
    assert found and is_ok == (not any(found.values())), text
    assert ("the workflow to make them again" in text) == any(found.values())
    return found


def verdicts(project) -> dict[str, str]:
    """Do what the target does, without Snakemake."""
    with chdir(project.folder):
        reruns = Reruns(make_graph(project.config), has_rule=lambda _: False)
        return read_report(*verify("results", reruns.check_results()))


def flip_bit(path) -> None:
    """Change one bit of a file's data."""
    content = bytearray(path.read_bytes())
    offset = len(content) // 2
    if path.suffix == ".h5":
        with h5py.File(path) as h5:
            found = []
            h5.visititems(lambda _, item: found.append(item))
            data = max((x for x in found if isinstance(x, h5py.Dataset)), key=lambda x: x.size)
            chunk = data.id.get_chunk_info(0)
            offset = chunk.byte_offset + chunk.size // 2
    content[offset] ^= 0x10
    path.write_bytes(content)


def is_output(path) -> bool:
    """Logs and checkpoints are no outputs of rules. A checkpoint has checksums of its own."""
    is_log = {"logs", ".records"} & set(path.parts) or path.name.endswith(
        (".loss.csv", ".checkpoint")
    )
    return path.is_file() and not is_log


def test_finished_results_are_current(project):
    run = project.snakemake(target="verify")
    assert set(run.jobs()) == {"verify"}
    found, results = read_report(run.text, run.ok), project.folder / "results"
    made = {str(path.relative_to(results)) for path in results.rglob("*.*") if is_output(path)}
    assert len(made) == 57 and found == dict.fromkeys(made, "")


def test_changed_inputs_are_found_without_snakemakes_records(project):
    shutil.rmtree(project.folder / ".snakemake")
    inputs = project.folder / "inputs"
    shutil.copy(inputs / "right.avi", inputs / "Walking 1.60457274.avi")
    found = verdicts(project)
    changed = "out of date: inputs/Walking 1.60457274.avi changed"
    for file in ("Walking 1/frames.h5", "Walking 1/weights_2.pt", "table.csv"):
        assert found[f"toy/{file}"] == changed
    assert found["toy/right/figure.png"] == ""


def test_damaged_files_are_named(project):
    """One flipped bit is found in every kind of file."""
    results = project.folder / "results"
    damaged = [path for path in results.glob("toy/right/*") if is_output(path)]
    damaged += [results / "table.csv", results / "table.md"]
    for path in damaged:
        flip_bit(path)
    found = verdicts(project)
    names = {str(path.relative_to(results)) for path in damaged}
    assert {name for name, said in found.items() if said.startswith("damaged")} == names
