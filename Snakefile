import gc
import sys
from pathlib import Path

from snakemake.utils import min_version

min_version("9.21.1")

# The folder of flowpose. Snakemake may run in another one, or have this workflow as a module.
HOME = Path(str(workflow.current_basedir)).resolve()
IS_MODULE = Path(workflow.basedir).resolve() not in (HOME, HOME / "workflow")
sys.path.insert(0, str(HOME / "workflow" / "scripts"))
# Searching Snakemake's own modules for garbage would take a tenth of the planning.
gc.freeze()

from planning.configuration import Config, locate_demo_files
from planning.dataset import Dataset
from planning.given_files import exit_on_input_error
from planning.networks import check_networks
from planning.options import check_no_storage, deploys_software

# A config without videos of its own changes the demo.
if not Config.names_videos(config):
    DEMO = Path("config/config.yaml")

    configfile: str(DEMO if DEMO.exists() else HOME / DEMO)


with exit_on_input_error():
    check_no_storage(workflow)
    dataset = Dataset(
        locate_demo_files(config, HOME),
        IS_MODULE,
        deploys_software(workflow),
    )
    check_networks(dataset.networks(), dataset.uses_conda)
# Scripts and the report see the complete config, too.
config = dataset.config


include: "workflow/rules/common.smk"
include: "workflow/rules/messages.smk"
include: "workflow/rules/fetch.smk"
include: "workflow/rules/inputs.smk"
include: "workflow/rules/check.smk"
include: "workflow/rules/paper.smk"
include: "workflow/rules/method.smk"
include: "workflow/rules/tables.smk"
include: "workflow/rules/figures.smk"
include: "workflow/rules/exports.smk"


rule all:
    """What the config's `exports` list, and its ablation."""
    default_target: True
    input:
        list_targets(),
