"""Write the result tables, which compare all methods of an experiment over its video sequences.

The modules are:

* `study` reads each method's errors on each video, and computes means, paired differences and
  confidence intervals.
* `csv_tables` builds table.csv and sequences.csv from these statistics.
* `columns` formats columns of means, `text_tables` joins them into table.md and table.tex, and
  `latex` typesets a table.
* `action_table` writes tables with the errors per action, as is usual for Human3.6M.
* `check_table` writes a report on whether the Human3.6M input files are correct, before a long run.
"""
