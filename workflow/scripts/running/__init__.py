"""The code that helps Snakemake while the jobs run. An edit of this package reruns no job.

* `job` wraps each rule's script with logging, a lock, and checks of the inputs.
* `start_of_run`, `logged_warnings` and `end_of_run` print the warnings and the final summary.
* `records`, `run_state` and `status` are `make status`. Snakemake and each job keep a small record
  of themselves, from which `make status` tells what is finished, running or failed.
"""
