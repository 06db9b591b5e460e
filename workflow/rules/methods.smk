# Each algorithm has a file of rules, which adds it to ALGORITHMS. The config's methods pick from these.
from flowpose.settings import DOWNLOADS
from planning.dataset import Dataset
from planning.methods import INITIAL, Algorithm, Study
from planning.networks import check_networks
from planning.own_rules import OwnRules

ALGORITHMS = {}


include: "initial.smk"
include: "filter.smk"
include: "paper.smk"
include: "guided.smk"
include: "drawn.smk"


with exit_on_input_error():
    study = Study(CONFIG, ALGORITHMS)
    dataset = Dataset(CONFIG, study, IS_MODULE)
    check_networks(dataset.flows, USES_CONDA)
    # In a module, any file may be made by a rule.
    if not IS_MODULE:
        own_rules = OwnRules(Path(workflow.main_snakefile), rules, ignored=(SEQUENCE, DOWNLOADS))
        dataset.has_rule = own_rules.make
# For the report.
config["rows"] = {method.name: method.parts for method in study.methods}
