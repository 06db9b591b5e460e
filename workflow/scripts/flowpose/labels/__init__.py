"""Stage 2: read the ground truth of a data set, and check it against the video.

* `datasets` reads the labelled joints, and converts Human3.6M's to VideoPose3D's npz files.
* `assemble_truth` and `assemble_true_flow` resample the true joints and the true flow to the
  timestamps and the resolution of the processed frames.
* `head` chooses between the centre and the top of a labelled head.
* `truth_check` warns of labels that do not match the video.
"""
