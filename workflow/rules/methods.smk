# The config's methods pick from ALGORITHMS, so this file comes after those of all algorithms.
from planning.dataset import Dataset
from planning.methods import Study
from planning.networks import check_networks

with exit_on_input_error():
    study = Study(CONFIG, ALGORITHMS)
    dataset = Dataset(CONFIG, study, IS_MODULE)
    check_networks(dataset.flows, USES_CONDA)
# For the report.
config["rows"] = {method.name: method.parts for method in study.methods}
