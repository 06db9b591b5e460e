"""Time every feature through the command, the API and the workflow: `make bench-wide`.

* `inputs` makes a small input from a real clip, and one that is ten times as long.
* `tasks` lists the features, with the program that each interface and each floor runs.
* `calls` has the programs of the API and of the floors.
* `pair_work` has those of the work around a GPU.
* `run` measures the programs, and writes the tables.
"""
