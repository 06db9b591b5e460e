"""A Snakemake script that `bench_layout` puts in the place of each job of the GPU.

The script sleeps for as long as a fast GPU should need, and notes that time beside its result.
"""

import os
import shutil
import time
from pathlib import Path
from typing import Any

from running.job import read_settings

from flowpose.paper.training.schedule import count_steps
from flowpose.settings import FinetuningSettings
from planning.cost import read_extent

_STEP_S, _FLOW_S = 0.04, 0.015

job: Any = globals()["snakemake"]
extent = read_extent(job.input.frames)
assert extent
seconds = extent.n_pairs * _FLOW_S
if job.rule.startswith("finetune"):
    settings = FinetuningSettings(**read_settings(job.input.finetuning))
    seconds += count_steps(settings, extent.n_pairs) * _STEP_S
    for file in job.output:
        Path(file).touch()
else:
    shutil.copy(os.environ["STAND_IN_FLOW"], job.output[0])
time.sleep(seconds)
Path(f"{job.output[0]}.slept").write_text(str(seconds))
