"""The target `verify` finds damaged results."""

import re

import h5py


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


def test_a_flipped_bit_is_found_in_every_kind_of_file(project):
    run = project.snakemake(target="verify")
    assert run.ok and "57 files, 0 damaged" in run.text, run.text
    results = project.folder / "results"
    damaged = [path for path in results.glob("toy/right/[!.]*.*") if len(path.suffixes) == 1]
    damaged += [results / "table.csv", results / "table.md"]
    for path in damaged:
        flip_bit(path)
    run = project.snakemake(target="verify")
    found = re.findall(r"^results/(.*): damaged", run.text, re.MULTILINE)
    assert not run.ok and set(found) == {str(path.relative_to(results)) for path in damaged}
