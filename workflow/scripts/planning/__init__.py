"""The code with which the Snakemake workflow turns a config into jobs.

A run uses the modules in this order:

1. `configuration` validates the config. `named_videos` lists its videos.
2. `methods` lists the method variants that are to be compared. `sweeps` turns a preset's lists
   into further presets, and `swept_rows` into rows.
3. `dataset` and `sequence` locate and check the input files of each video, with the help of
   `human36m`, `threedpw`, `labels`, `placeholders`, `pose_models` and `networks`.
4. `stage_settings` writes the settings and hashes of each processing step into a small file, so
   that a job reruns when they change. The hashes come from `code_digest`, which uses
   `message_texts`, and from `given_files`. `changes` tells a dry run what has changed.
5. `rows` chooses what is scored, drawn and exported, and `checks` what the rule `check` reads.
   `user_texts` keeps the rows' names from becoming HTML in Snakemake's report.
6. `resources` requests what the jobs need, by the estimates of `cost`. `duration` says how long
   the whole run takes.

`shards` plans the jobs of the rule `extract`, which processes a large collection of videos. An edit
of this package does not by itself rerun any job. Snakemake's own environment may lack NumPy, h5py
and PyTorch, so do not import them at the top of these modules.
"""
