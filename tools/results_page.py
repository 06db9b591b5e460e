"""results/README.md: the files of a run, with the demo's table and figure."""

import re

from tools import ROOT
from tools.pages import make_table

_PAGE = """\
# Results

<!-- make results-demo: this whole page -->

flowpose's workflow writes its results into this folder, where Git ignores them. This page shows \
what you find here after you have run [the demo](../docs/tutorial.md):

    make table

## The demo

The main result is `table.csv`, which compares the methods by their mean errors. These are its \
first columns, rounded:

{table}

Lower is better in every column. MPJPE is the mean distance of the 3D joints from the ground \
truth, and PA-MPJPE is that distance after each pose is rotated and scaled to fit. The \
acceleration error measures jitter. The EPE (end-point error) is the distance between the \
optical flow at a joint and that joint's true motion.

The *initial estimate* is the pose and the flow from which all methods start. The two rows of \
the paper's method have the same pose errors, because its second cycle only finetunes the flow. \
A *control* is a method with one ingredient removed; [the \
tutorial](../docs/tutorial.md#read-the-table) explains what each control shows. The demo has \
only 14 frames, so do not rank the methods by this table.

The run also draws `demo/figure.png`:

![The poses, flows and errors of the initial estimate and both methods](../docs/demo.png)

The top row shows the estimated poses in colour and the ground truth in black, from the camera \
and from the side. The middle row shows the flow, with its direction as hue and its speed as \
saturation, and in grey how much each method has changed the initial flow. The \
bottom row has the errors of all methods, and the loss of the finetuning.

## The files of a run

Each config has a folder of its own here, which is named after its key `dataset`. The demo's \
folder is `demo/`, and has these files. [Another page](../docs/results.md) explains the columns \
of the tables.

{dataset}

A run copies its `table.csv`, `table.md` and `sequences.csv` to the top of `results/`, so these \
three copies always belong to the config that ran last. A run on Human3.6M also writes the \
errors of each action, as `by_action.csv`, `by_action.md` and `by_action.tex`.

`make table` makes the figures and the web pages along with the tables. If you ask Snakemake \
only for the target `results/table.csv`, it leaves them out.

### The files of a sequence

A *sequence* is one person in one video. Each sequence has a folder, such as `demo/cam01/`, with \
the result of every processing step. These [HDF5 files](../docs/results.md#hdf5-files) let you \
inspect each step, and let a later run skip the steps that have not changed.

{sequence}

`<estimator>`, `<flow>` and `<presets>` stand for the names of \
[presets](../config/README.md#presets), the named groups of settings that a method selects in \
the config. `<method>` is the algorithm followed by its presets, such as \
`filter.mediapipe.gaussian`. The number in a file's name is the cycle, where 0 stands for the \
initial estimate. For example, `guided/mediapipe.quick-raft.guided/pose_1.h5` is the guided \
method's pose after one cycle, with the estimator `mediapipe`, the flow `quick-raft` and the \
refinement `guided`. A path does not contain the name of a table row, so renaming a row computes \
nothing again.

All configs share the folder `checkpoints/`. It has the checkpoints of the paper's finetunings, \
so that [no training is done twice](../docs/results.md#no-training-is-done-twice).
<!-- end -->
"""
_DATASET_FILES = {
    "table.csv": "each method's mean errors, and their differences from those of a baseline",
    "table.md table.tex": "the same errors and differences, formatted as Markdown and as LaTeX",
    "main_table.md": "the shorter table that the run prints at its end",
    "sequences.csv": "all metrics of each method in each video, with the method's settings",
    "figure.png": "the figure above",
    "cycles.png": "the flow before and after the paper's finetuning, and its error by cycle",
}
_SEQUENCE_FILES = {
    "frames.h5 truth.h5": "the cropped and scaled frames, and their ground-truth joints",
    "estimators/<estimator>/pose_0.h5": "the initial 3D pose",
    "estimators/<estimator>/keypoints.h5": "the detected 2D keypoints",
    "flows/<flow>/flow_0.h5": "the initial flow",
    "paper/<presets>/": "the network's weights, training loss, flow and pose in the paper's cycles",
    "guided/<presets>/": "the pose and the flow of the guided method",
    "filter/<presets>/": "the pose after a temporal filter",
    "scores/<method>.h5": "one method's errors in each frame and at each joint",
    "page.html": "a web page that plays the video with its pose, flow, joint angles and errors",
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
