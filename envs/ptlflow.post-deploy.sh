#!/bin/sh
# Snakemake runs this in the new environment ptlflow.yaml.
# ptlflow's own requirements would replace our pandas, SciPy and OpenCV, and refuse our Python.
set -eu
python -m pip install --no-deps --ignore-requires-python ptlflow==0.4.2
