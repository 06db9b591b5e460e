# Puts the library on Python's path, and sets the environment variables that the jobs inherit.
import gc
import os
import sys
from copy import deepcopy
from pathlib import Path

# The folder of flowpose. Snakemake may run in another one, or have this workflow as a module.
HOME = Path(str(workflow.current_basedir)).resolve().parents[1]
# The Snakefile that `flowpose study` writes has this name. A module does not see its user's names.
IS_STUDY = "FLOWPOSE_SNAKEFILE" in globals()
IS_MODULE = not IS_STUDY and Path(workflow.basedir).resolve() not in (HOME, HOME / "workflow")
sys.path.insert(0, str(HOME / "workflow" / "scripts"))
# Otherwise, the jobs would prefer an installed flowpose, which may have other code.
os.environ.update(PYTHONPATH=os.pathsep.join(filter(None, [sys.path[0], os.getenv("PYTHONPATH")])))

from flowpose.settings.config_file import exit_if_unreadable
from flowpose.threads import choose_thread_variables
from planning.configuration import Config, locate_demo_files
from planning.given_files import check_config_files, exit_on_input_error
from planning.rows import list_targets
from planning.stand_ins import name_python_for_shell

# Planning creates many objects, but little garbage. Frequent collection would slow it by a tenth.
gc.set_threshold(1_000_000)

# The jobs inherit the variables below. A cluster's node sets them when it reads this file again.
os.environ.update(choose_thread_variables(os.environ))
name_python_for_shell()
# Pydantic would search all installed packages for plugins.
os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "1")
# Messages give advice for the command that the user has typed. launching/calm.py has two more.
os.environ.setdefault("FLOWPOSE_COMMAND", "workflow")
# Many containers set this. Then every job would compile the library anew, in up to 0.3 s.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)

# `workflow.dryrun` is only set after the rules have been read.
IS_DRY_RUN = workflow.output_settings.dryrun
# If jobs run in conda environments, Snakemake's own may lack their packages.
USES_CONDA = bool(workflow.deployment_settings.deployment_method)
if workflow.storage_settings.default_storage_provider:
    sys.exit("--default-storage-provider: not supported (use a file system that all nodes share)")

# A study's Snakefile has merged config/config.yaml into the command line's keys. That file may be an
# older copy of a --configfile, whose deleted keys would then still act.
if IS_STUDY:
    with exit_on_input_error():
        given_configs = check_config_files(workflow.config_settings.configfiles)
    if any(map(Config.is_whole, given_configs)):
        config = deepcopy(workflow.config_settings.overwrite_config)

# The user's own keys, before the demo's config is merged in. A user who replaces the demo's methods
# should not be warned that the demo's presets are now unused.
KEYS_WITH_METHODS = deepcopy(config) if "methods" in config else None
