"""The implementation of the command `flowpose`, which writes the poses and flows of videos.

In this package, a *clip* is one video of a data set. A *result* is an output file or a group of
them, such as tracks.h5 or the BVH files. A second run reuses the costly results whose inputs are
unchanged, writes the cheap ones again, and deletes the outdated ones.

The modules for one video:

* `video`: `extract_video`, and the list of its steps. Read this module first.
* `finished`: tells before these steps whether they would change anything.
* `poses` and `flows`: the steps, each of which saves its result.
* `extraction`: what the steps share: the settings, the video and the output folder.
* `plan`: validates the settings, and lists the user's files.
* `version`: hashes flowpose's own code.
* `stamps`: the chain of the inputs from which the results are made.
* `clip_folder`: compares the stamps, and reuses, replaces or deletes the results.

The modules for a data set:

* `videos`: `extract_videos`, which processes the unfinished clips in worker processes.
* `clip_collection`: lists the clips, and tells which are finished.
* `table`: writes videos.csv at the end.
"""
