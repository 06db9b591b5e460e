"""The code that helps Snakemake while the jobs run. An edit of this package reruns no job.

* `job` wraps each rule's script with logging, a lock, and checks of the inputs. Before a
  finetuning, it lets `terms` check the user's energy terms.
* `records` are the small files in which Snakemake and each job say what they do, and how they have
  ended.
* `start_of_run` and `end_of_run` print the warnings and the final summary.
* `outdated` moves aside the pictures, pages and exports that a run has not updated.
* `export_folders` keeps a new export from deleting the user's files in its folder.
* `status` is `make status`, which tells from the records what is finished, running or failed.
"""
