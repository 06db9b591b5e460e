#!/bin/sh
# Snakemake runs this in the new environment ptlflow.yaml.
# ptlflow's own requirements would replace our pandas, SciPy and OpenCV.
set -eu
python -m pip install --no-deps ptlflow==0.4.2
