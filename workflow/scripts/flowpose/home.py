"""Where the files of the Snakemake workflow are: in a clone, or inside the installed package.

The wheel has the workflow in `flowpose/_workflow`, with the same folders as the repository, but
without a second copy of the library. A study's own Snakefile imports `FLOWPOSE_SNAKEFILE`.
"""

from pathlib import Path

LIBRARY = Path(__file__).parent
IS_PACKAGED = (LIBRARY / "_workflow").is_dir()
HOME = LIBRARY / "_workflow" if IS_PACKAGED else LIBRARY.parents[2]
SCRIPTS = HOME / "workflow" / "scripts"
FLOWPOSE_SNAKEFILE = str(HOME / "Snakefile")
