"""The code with which the Snakemake workflow turns a config into jobs.

A run uses the modules in this order:

1. `configuration` validates the config. `named_videos` lists its videos.
2. `comparison` has the `methods` that are to be compared. `method_entries` lists them, `presets`
   has their settings, `method_names` names them, and `baselines` pairs them. `sweeps` turns a
   preset's lists into further presets, and `swept_rows` into rows.
3. `dataset` and `sequence` locate and check the input files of each video, with the help of
   `human36m`, `threedpw`, `labels`, `placeholders`, `pose_models` and `networks`. `stand_ins`
   replaces the paths that Snakemake cannot use.
4. `stage_settings` writes the settings and hashes of each processing step into a small file, so
   that a job reruns when they change. The hashes come from `code_digest`, which uses
   `message_texts`, and from `given_files`. `changes` tells a dry run what has changed, and
   `other_defaults` stops a change that the user has not made.
5. `rows` chooses what is scored, drawn and exported, and `checks` what the rule `check` reads.
   `user_texts` keeps the rows' names from becoming HTML in Snakemake's report.
6. `resources` requests what the jobs need, by the estimates of `cost`. `budget` says what the whole
   run takes, from the list of `jobs` and the same estimates.

`shards` plans the jobs of the rule `extract`, which processes a large collection of videos. An edit
of this package does not by itself rerun any job. Snakemake's own environment may lack NumPy, h5py
and PyTorch, so do not import them at the top of these modules.
"""
