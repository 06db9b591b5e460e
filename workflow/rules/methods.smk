# Expands the config's methods, and lists and checks its sequences. The methods refer to ALGORITHMS,
# so this file must be included after the files of all algorithms.
from flowpose.settings import PaperSettings
from planning.dataset import Dataset
from planning.methods import Study
from planning.networks import check_networks

with exit_on_input_error():
    study = Study(CONFIG, ALGORITHMS)
    dataset = Dataset(CONFIG, study, IS_MODULE)
    check_networks(dataset.flows, USES_CONDA)
# Snakemake's report lists the presets of each row of the table.
config["rows"] = {method.name: method.parts for method in study.methods}
# A finetuning job checks the user's terms. As its input or params, they would make it run again.
config["terms"] = [
    refinement.model_dump(mode="json")["terms"]
    for refinement in study.refinements.values()
    if isinstance(refinement, PaperSettings)
]
