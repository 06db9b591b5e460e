"""`flowpose.load`, which opens saved results as the types of the Python API.

* `folders` has `load`, which tells the kinds of folders apart.
* `study` lists the sequences and the rows of a study, and `result` reads one row in one sequence.
* `lineage` finds a result's files by the record of its inputs, and so needs no rule's path.
* `video_folder` reads what the command `flowpose` has written for a video.
* `stored` has the stand-ins for a video and for arrays that stay on disk.
"""
