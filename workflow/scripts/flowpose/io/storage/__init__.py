"""Read and write the files in which flowpose stores its results, and download external files.

The result files, roughly in the order in which they are made:

* `people_file`: people.h5, the tracks of all people in a video.
* `shots_file`: shots.csv, the first and last frame of each shot.
* `frames_file`: frames.h5, the cropped and scaled frames with their metadata.
* `truth_file` and `true_flow_file`: the ground truth of the joints and of the optical flow.
* `pose_file`: pose_k.h5 and keypoints.h5, the 3D pose and the 2D keypoints of one person.
* `flow_file`: flow_k.h5, the dense optical flow.
* `loss_file`: weights_k.h5, the loss curve of a finetuning.
* `tables`: CSV and Markdown tables.

The tools that these modules and other packages share:

* `hdf5`, `provenance` and `background_flow`: the common elements of the HDF5 files.
* `stamps`: what a study's result was made from, and the test whether it is still current.
* `versions`: the version of the stored formats, and the upgrades of older ones.
* `atomic` and `locks`: atomic writes, and locks between processes.
* `hashes`: the hashes of files and settings, with their cache.
* `result_folder`: an output folder in which the user's own files are never overwritten.
* `download`, `drive` and `manifest`: downloads, their checksums, and unpacking.
* `user_table`: the tables that users type, such as those of cuts and sequences.
* `user_files`: finding and hashing the source files of a user's own model.
"""
