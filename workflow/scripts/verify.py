"""Check that results and their inputs have not changed."""

import sys
from pathlib import Path

from flowpose.storage.provenance import verify

report, is_current = verify(snakemake.params.folder)
print(report, end="")
Path(snakemake.log[0]).write_text(report)
sys.exit(not is_current)
