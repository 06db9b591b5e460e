"""Check that the results are not damaged."""

import sys
from pathlib import Path

from flowpose.storage.provenance import verify

report, is_intact = verify(snakemake.params.folder)
print(report, end="")
Path(snakemake.log[0]).write_text(report)
sys.exit(not is_intact)
