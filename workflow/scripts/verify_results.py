"""Rule verify: check that results and their inputs have not changed."""

import sys
from pathlib import Path

import jobs  # noqa: F401 (lets this script run alone)
from flowpose.io.provenance import find_problems, read_records

problems = find_problems(read_records(snakemake.params.folder))
n_problems = len([problem for problem in problems.values() if problem])
lines = [f"{path}: {problem or 'current'}" for path, problem in sorted(problems.items())]
lines.append(f"{len(problems)} files, {n_problems} damaged or out of date")
if n_problems:
    lines.append("Delete these, and run the workflow to make them again.")
print(*lines, sep="\n")
log = Path(snakemake.log[0])
log.write_text("\n".join(lines) + "\n")
sys.exit(1 if n_problems else 0)
