"""Rule verify: check that results and their inputs have not changed."""

import sys
from pathlib import Path

import jobs  # noqa: F401 (lets this script run alone)
from flowpose.io.provenance import find_problems, read_records

found = find_problems(read_records(snakemake.params.folder))
wrong = sum(map(bool, found.values()))
lines = [f"{path}: {problem or 'current'}" for path, problem in sorted(found.items())]
lines.append(f"{len(found)} files, {wrong} damaged or out of date")
if wrong:
    lines.append("Delete these, and run the workflow to make them again.")
print(*lines, sep="\n")
log = Path(snakemake.log[0])
log.write_text("\n".join(lines) + "\n")
sys.exit(bool(wrong))
