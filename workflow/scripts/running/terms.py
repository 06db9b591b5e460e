"""Import a study's energy terms, and exit with the error of a wrong one. `job` starts this program.

The argument is a JSON list with the key `terms` of each refinement.
"""

import json
import sys

from flowpose.errors import FlowposeError
from flowpose.paper.user_terms import load_terms
from flowpose.settings import PaperSettings

if __name__ == "__main__":
    try:
        for terms in json.loads(sys.argv[1]):
            load_terms(PaperSettings(terms=terms).terms)
    except FlowposeError as error:
        sys.exit(str(error))
