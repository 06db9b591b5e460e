"""Programs that measure the speed and the accuracy of flowpose, for maintainers and researchers.

Run a program from the root of the repository, as in `python -m benchmarks.bench`. Most programs
also have a target in maintainers.mk.

Speed and cost:

* `bench` times the paper's method against the authors' way of computing it. Its measurements are in
  `bench_flow` and `bench_networks`. `reference_flow` and `reference_pose` stand in for the authors'
  code.
* `bench_busy` times a finetuning while other programs use the same cores.
* `wide` times every feature through the command, the API and the workflow. To compare two commits,
  run it in a clone of each.
* `bench_step` times one exact training step.
* `h36m_cost` counts the floating-point operations of the paper's experiment.

Accuracy:

* `wild` scores flowpose on real videos with labels.
* `scenes` renders videos with exact optical flow.
* `h36m_sample` and `h36m_actions` use the parts of Human3.6M that other repositories contain.
* `check_exact` measures what the guided method harms in motion capture without errors.
* `check_vertical`, `check_limbs` and `check_repair` test steps of that method on motion capture
  with simulated errors.
* `check_toes` measures foot sliding in two real videos, and `check_bias` systematic errors.
* `gpu_check` checks the results and the memory use on a GPU.

`measure`, `mocap` and `detector_errors` hold code that these programs share.
"""

import sys
from pathlib import Path

# Some benchmarks take their inputs from the helpers of the tests.
_FOLDERS = ("tests/helpers", "tests/golden")
sys.path[:0] = [str(Path(__file__).parents[1] / folder) for folder in _FOLDERS]
