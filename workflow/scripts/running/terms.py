"""Import a study's terms and targets, and exit with the error of a wrong one. `job` starts this.

The argument is JSON, with the settings of the `refinements` and `finetunings` that have any.
"""

import json
import sys

from flowpose.errors import FlowposeError
from flowpose.paper.user_functions import load_functions
from flowpose.paper.user_terms import POSE_TERM, load_terms
from flowpose.settings import FinetuningSettings, PaperSettings

if __name__ == "__main__":
    presets = json.loads(sys.argv[1])
    try:
        for keys in presets["refinements"]:
            load_terms(PaperSettings(**keys).terms, POSE_TERM)
        for keys in presets["finetunings"]:
            load_functions(FinetuningSettings(**keys))
    except FlowposeError as error:
        sys.exit(str(error))
