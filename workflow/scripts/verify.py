"""Check that the results are not damaged, and have the keys of the config."""

import sys
from pathlib import Path

from flowpose.storage.provenance import verify

report, is_current = verify(snakemake.params.folder, snakemake.params.outdated)
print(report, end="")
Path(snakemake.log[0]).write_text(report)
sys.exit(not is_current)
