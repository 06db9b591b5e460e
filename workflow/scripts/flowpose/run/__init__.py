"""The implementation of the command `flowpose`, which writes the poses and flows of videos.

When the command is run again, it reuses the output files whose inputs are unchanged, and deletes
the outdated ones. In this package, a *clip* is one video of a data set. A *result* is an output
file or a group of them, such as tracks.h5 or the BVH files.

For one video, `video.py` takes these steps:

1. Shots: find the cuts between camera shots (shots.csv).
2. Tracks: detect and track the people (tracks.h5), or read another tool's estimates.
3. Choice: draw all people with their IDs (people.png), and choose whose pose to compute.
4. Models: run the user's own pose models, if there are any (model.h5).
5. Poses: refine each pose, and write the pose files (people/1/ and so on).
6. Flow: estimate the optical flow, and write the HTML report and the flow files.

The modules for one video, in the order in which a run needs them:

* `inputs`: the table of the inputs on which each result depends.
* `plan`: validates the settings, and hashes the installed code and the user's files.
* `clip_folder`: reuses, replaces or deletes the results in one video's folder.
* `video`: `extract_video`, and the six steps above.

The modules for a data set:

* `clip_collection`: lists the clips, and tells which are already processed.
* `videos`: `extract_videos`, which processes the unfinished clips in worker processes.
* `table`: writes videos.csv at the end.
"""
