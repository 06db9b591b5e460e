"""Watch a run of the workflow from outside: `make status`.

Snakemake and each job keep a small record of themselves (`records`). `run_state` reads these
records, and finds out what is finished, running or failed. `status` prints that.
"""
