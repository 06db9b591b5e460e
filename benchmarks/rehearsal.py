"""Lay out a rehearsal of the paper's experiment: all 60 videos, but tiny, with a tiny network.

    python -m benchmarks.rehearsal rehearsal
    snakemake --cores 2 results/table.csv --directory rehearsal \\
      --configfile config/h36m.yaml rehearsal/tiny.yaml

The run has all jobs of the real experiment, and shows what they cost apart from RAFT. The videos
are copies of the two recordings of `make h36m-demo`, whose footage must have been downloaded.
"""

import shutil
import sys
from itertools import product
from pathlib import Path

from flowpose.labels.datasets.h36m_names import ACTIVITIES
from flowpose.settings.downloads import DEMO_VIDEO
from tools import ROOT
from tools.h36m_demo import RECORDINGS, write_miniature

_NETWORK = """\
import torch
from torch import nn


class Tiny(nn.Sequential):
    def forward(self, images, next_images):
        return super().forward(torch.cat([images, next_images], 1))


def build():
    return Tiny(nn.Conv2d(6, 4, 1), nn.BatchNorm2d(4), nn.Conv2d(4, 2, 1))
"""
_CONFIG = """\
device: cpu
human36m: {raw: {S9: data/h36m/S9, S11: data/h36m/S11}}
frames: {width: 128}
finetunings: {exact: {epochs: 1}}
flows: {raft-exact: {model: "tiny.py:build", weights: null}}
"""


def write_rehearsal(folder: Path) -> None:
    """Write two takes of each action for both test subjects, their network, and tiny.yaml."""
    write_miniature(folder, ROOT / Path(DEMO_VIDEO).parent)
    for estimates in (folder / "stand-ins").iterdir():
        estimates.rename(folder / estimates.name)
    for recording in RECORDINGS:
        files = list(folder.glob(f"**/{recording.subject}/**/*{recording.action}*"))
        for file, activity, take in product(files, ACTIVITIES, ("", " 1")):
            copy = file.with_name(file.name.replace(recording.action, activity + take))
            if copy != file:
                shutil.copy(file, copy)
    (folder / "tiny.py").write_text(_NETWORK)
    (folder / "tiny.yaml").write_text(_CONFIG)


if __name__ == "__main__":
    write_rehearsal(Path(sys.argv[1]))
