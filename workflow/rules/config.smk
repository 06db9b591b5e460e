# Reads the config, validates it, and fills in its defaults.
import sys
from pathlib import Path

# The folder of flowpose. Snakemake may run in another one, or have this workflow as a module.
HOME = Path(str(workflow.current_basedir)).resolve().parents[1]
IS_MODULE = Path(workflow.basedir).resolve() not in (HOME, HOME / "workflow")
sys.path.insert(0, str(HOME / "workflow" / "scripts"))

from planning.configuration import Config, locate_demo_files
from planning.dataset import Dataset
from planning.given_files import exit_on_input_error
from planning.networks import check_networks
from planning.options import check_no_storage, deploys_software, mend_list_changes

mend_list_changes()

# A config without videos of its own changes the demo.
if not Config.names_videos(config):
    DEMO = Path("config/config.yaml")

    configfile: str(DEMO if DEMO.exists() else HOME / DEMO)


with exit_on_input_error():
    check_no_storage(workflow)
    dataset = Dataset(locate_demo_files(config, HOME), IS_MODULE, deploys_software(workflow))
    check_networks(dataset.networks(), dataset.uses_conda)
# Scripts and the report see the complete config, too.
config = dataset.config
