"""General-purpose helpers that know nothing of poses or of the pipeline's steps.

* `batches`, `streams`: process long videos in batches, lazily, or in background threads.
* `devices`: reserve a GPU, and set PyTorch's threads and precision.
* `extras`: check that optional packages are installed.
* `loading`: cache loaded networks in a worker process.
* `memory`, `resources`: estimate the memory that RAFT needs, and measure the available cores and
  memory.
* `messages`, `stderr`: collect and summarise warnings, and silence C libraries.
* `rounding`: round results so that their files compress well.
* `seeding`: seed the global random generators.
* `shutdown`: end a process quickly.
* `syntax`, `named_files`: hash Python code, and find the modules and the weights that it loads.
* `tensors`, `user_code`, `user_models`: import, build and call a user's models.
* `validation`: the base class of all settings, and its error messages.
* `workers`: a process pool that survives the death of a worker.
"""
