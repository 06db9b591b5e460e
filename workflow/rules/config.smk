# The config with its defaults, its data set, and the folders of the results.
import gc
import inspect
import json
import sys
from pathlib import Path

# The folder of flowpose. Snakemake may run in another one, or have this workflow as a module.
HOME = Path(inspect.getfile(inspect.currentframe())).resolve().parents[2]
IS_MODULE = Path(workflow.basedir).resolve() not in (HOME, HOME / "workflow")
sys.path.insert(0, str(HOME / "workflow" / "scripts"))
# Snakemake's own modules stay. Searching them for garbage takes a tenth of the planning.
gc.freeze()

from planning.given_files import exit_on_input_error
from planning.gpus import has_gpu
from planning.networks import check_networks
from planning.options import deploys_software, has_default_storage

# Each application has a file of rules and a folder in flowpose. Both can be deleted.
APPLICATIONS = [
    name
    for name in ("motion", "views")
    if (HOME / f"workflow/rules/{name}.smk").exists()
]
if "views" in APPLICATIONS:
    from planning.views.dataset import Dataset
else:
    from planning.dataset import Dataset

# A config without videos of its own changes the demo.
if not Dataset.config_class.names_videos(config):
    DEMO = Path("config/config.yaml")

    configfile: str(DEMO if DEMO.exists() else HOME / DEMO)


# The demo's files are part of the workflow, wherever that runs.
if not Path("resources/demo").exists():
    text = json.dumps(config).replace('"resources/demo/', f'"{HOME}/resources/demo/')
    config = json.loads(text)

with exit_on_input_error():
    dataset = Dataset(
        config, IS_MODULE, has_default_storage(workflow), deploys_software(workflow)
    )
    check_networks(dataset.networks(), dataset.uses_conda)
# Scripts and the report see the complete config, too.
config = dataset.config

# An application may add to the default exports.
HAS_DEFAULT_EXPORTS = config["exports"] is None
if HAS_DEFAULT_EXPORTS and config["preset"] == "video":
    config["exports"] = ["pose.npz", "pose.csv"]
elif HAS_DEFAULT_EXPORTS:
    config["exports"] = ["table.csv", "figure.png"]

FOLDER = config["results"]
DATASET = config["dataset"]
# The folder of the data set, and within it that of a sequence.
TABLES = dataset.folder
RESULTS = f"{TABLES}/{{sequence}}"
# Its HDF5 files, which may be in a subfolder.
CACHE = RESULTS + dataset.cache
LOGS = f"{CACHE}/logs"

# The GPUs of a job with a flow network. On a cluster, the profile sets this resource.
GPUS = int(
    bool(dataset.networks())
    and has_gpu(config["device"], uses_conda=dataset.uses_conda)
)
