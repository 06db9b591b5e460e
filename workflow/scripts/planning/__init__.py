"""The code with which the Snakemake workflow turns a config into jobs.

A run uses the modules in this order:

1. `configuration` validates the config. `named_videos` lists its videos.
2. `methods` expands the config's methods into the rows of the results table.
3. `dataset` and `sequence` locate and check the input files of each sequence, with the help of
   `human36m`, `threedpw`, `labels`, `placeholders`, `pose_models` and `networks`.
4. `stage_settings` composes the small settings files that decide which jobs rerun. The hashes in
   these files come from `code_digest`, `rule_digest` and `given_files`.
5. `memory`, `gpus` and `cost` estimate the resources that the jobs need.
6. `start_of_run`, `misfits` and `end_of_run` produce the warnings and the final summary.

`shards` plans the separate rule `extract`. An edit of this package does not by itself rerun any
job. At the top of a module, import only packages that are installed with Snakemake, because with
conda, Snakemake's own environment lacks NumPy, h5py and PyTorch.
"""
