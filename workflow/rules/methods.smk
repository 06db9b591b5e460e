# Expands the config's methods, and lists and checks its sequences. The methods refer to ALGORITHMS,
# so this file must be included after the files of all algorithms.
from planning.dataset import Dataset
from planning.comparison import Comparison
from planning.networks import check_networks

with exit_on_input_error():
    comparison = Comparison(CONFIG, ALGORITHMS)
    dataset = Dataset(CONFIG, comparison, IS_MODULE)
    check_networks(dataset.flows, USES_CONDA)
# Snakemake's report lists the presets of each row of the table.
config["rows"] = {method.name: method.parts for method in comparison.methods}
# A finetuning job checks the user's functions. As its input or params, they would make it run again.
config["terms"] = comparison.list_presets_with_functions()
