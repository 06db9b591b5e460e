"""The command `flowpose study`, which sets up a folder as a Snakemake project, and runs it.

* `study` parses the command line, and chooses the config.
* `config_text` writes the command line's keys into that config, and keeps its comments.
* `folder` writes the config, the profiles and the Snakefile. `template/` has the defaults.
* `calm` starts Snakemake with one progress bar. The Makefile uses this module, too.
"""
