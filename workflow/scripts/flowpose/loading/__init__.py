"""`flowpose.load`, which opens saved results as the types of the Python API.

* `folders` has `load`, which tells the kinds of folders apart.
* `study` lists the sequences and the rows of a study, and `result` reads one row in one sequence.
* `stored_table` reads a study's tables, and `own_row` scores a user's arrays as a further row.
* `lineage` reads a sequence's files if they are current and of one run.
* `video_folder` reads what the command `flowpose` has written for a video.
* `stored` has the stand-ins for a video and for arrays that stay on disk.
"""
