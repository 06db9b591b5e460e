"""results/README.md: the files of a run, with the demo's table and figure."""

import re

from tools import ROOT
from tools.pages import make_table

_PAGE = """\
# Results

<!-- make results-demo: this whole page -->

`snakemake --cores 4 results/table.csv` writes its results into this folder. Git ignores them.

## The demo

{table}

The paper's second cycle only finetunes the flow, so it has the pose of the first.
[The tutorial](../docs/tutorial.md#read-the-table) explains the controls.

![The poses, flows and errors of the initial estimate and both methods](../docs/demo.png)

The green streak beside the foot is an error that the finetuning has added.

## The files of a run

Each config has a folder `<dataset>/`, such as `demo/`. The last run copies its
`table.csv`, `table.md` and `sequences.csv` here.
[The reference](../docs/results.md) explains the columns and the HDF5 files.

{dataset}

Each step of a sequence is kept in `<dataset>/<sequence>/`. The number in a name is the cycle.

{sequence}

`checkpoints/` keeps the finetunings. Human3.6M also gets `by_action.csv`, `.md` and `.tex`.
<!-- end -->
"""
_DATASET_FILES = {
    "table.csv": "the mean errors of each method and cycle, and their paired differences",
    "table.md table.tex": "these means and differences as Markdown and as LaTeX",
    "main_table.md": "the table that the run prints",
    "sequences.csv": "all metrics and settings of each method in each sequence",
    "figure.png": "the figure above. `make table` also makes it, and the pages",
    "cycles.png": "the flow before and after the paper's cycles, and its error in each cycle",
}
_SEQUENCE_FILES = {
    "frames.h5 truth.h5": "the frames, and their ground truth",
    "estimators/<estimator>/pose_0.h5 estimators/<estimator>/keypoints.h5": "the initial estimate",
    "flows/<flow>/flow_0.h5": "the initial flow",
    "paper/<parts>/": "the paper's method: the weights, the flow and the pose of each cycle",
    "guided/<parts>/ filter/<parts>/": "the poses and flows of the other methods",
    "scores/<method>.h5": "the errors of each frame and joint",
    "page.html": "a web page with the video, the angles and the errors",
    "logs/": "the log of each job",
}


def list_files(folder: str, files: dict[str, str]) -> str:
    """Make a table of some files. Raise a FileNotFoundError unless this folder has each of them."""
    for name in " ".join(files).split():
        if not any((ROOT / folder).glob(re.sub(r"<\w+>", "*", name))):
            raise FileNotFoundError(f"{folder} has no {name}")
    rows = ([", ".join(f"`{name}`" for name in names.split()), files[names]] for names in files)
    return make_table(["file", "content"], rows)


def write_results_page(table: str) -> None:
    """Write the page with this table, after the demo has run."""
    dataset = list_files("results/demo", _DATASET_FILES)
    sequence = list_files("results/demo/cam01", _SEQUENCE_FILES)
    page = _PAGE.format(table=table, dataset=dataset, sequence=sequence)
    (ROOT / "results/README.md").write_text(page)
