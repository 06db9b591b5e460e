"""The slow imports of Snakemake and its jobs, which the server of forked_snakemake.py does once."""

import pkgutil
import re
import sys
from importlib import import_module
from pathlib import Path

_PACKAGES = """
snakemake.cli snakemake.report.html_reporter snakemake.script nbformat smart_open yte
isal.isal_zlib numcodecs pandas.io.formats.style pooch scenedetect torch._dynamo zlib_ng.zlib_ng
matplotlib.backends.backend_agg matplotlib.backends.backend_pdf
scipy.interpolate scipy.io scipy.ndimage scipy.optimize scipy.signal scipy.sparse scipy.stats
"""
# These need optional packages, or OpenVINO, whose threads would not survive a fork.
_LEFT_OUT = re.compile("ptlflow|hugging_face|int8")
_SCRIPTS = Path(__file__).parents[2] / "workflow/scripts"


def _preload_packages() -> None:
    for name in _PACKAGES.split():
        import_module(name)
    # Snakemake searches Python's path for its plugins. Only `launching.calm` gives it our logger.
    sys.path[:] = [path for path in sys.path if Path(path) != _SCRIPTS]
    import_module("snakemake.cli").get_argument_parser()


def _preload_project() -> None:
    sys.path.insert(0, str(_SCRIPTS))
    for package in map(import_module, ("flowpose", "planning")):
        for module in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
            if not _LEFT_OUT.search(module.name):
                import_module(module.name)
    import_module("planning.configuration").Config.model_rebuild()
    for script in _SCRIPTS.glob("stages/*.py"):
        import_module("planning.code_digest").digest_code(str(script))


_preload_packages()
_preload_project()
