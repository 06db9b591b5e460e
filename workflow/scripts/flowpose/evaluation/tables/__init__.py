"""The result tables, which compare all methods of an experiment over its video sequences.

* `study` describes the experiment, reads the scores, and computes means, paired differences and
  confidence intervals.
* `csv_tables` builds table.csv and sequences.csv from these statistics.
* `columns` formats columns of means, `text_tables` joins them into table.md and table.tex, and
  `latex` typesets a table.
* `action_table` writes the tables by action that papers on Human3.6M show.
* `check_table` writes the report of the input check that precedes a long run on Human3.6M.
"""
