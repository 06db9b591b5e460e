# Each algorithm has a file of rules, which adds it to ALGORITHMS. The config's methods pick from these.
from planning.dataset import Dataset
from planning.methods import FIRST, Algorithm, Study
from planning.networks import check_networks

ALGORITHMS = {}


include: "first.smk"
include: "filter.smk"
include: "paper.smk"
include: "guided.smk"
include: "drawn.smk"


with exit_on_input_error():
    study = Study(CONFIG, ALGORITHMS)
    dataset = Dataset(CONFIG, study, IS_MODULE)
    check_networks(dataset.flows, USES_CONDA)
# For the report.
config["rows"] = {method.name: method.parts for method in study.methods}
