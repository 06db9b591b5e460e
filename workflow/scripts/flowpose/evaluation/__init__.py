"""Evaluation of estimated poses and optical flow, from the ground truth to the result tables.

The steps, in the order in which an experiment runs them:

1. `assemble_truth` and `assemble_true_flow` resample a data set's ground-truth joints and flow to
   the timestamps and the resolution of the processed frames. `truth_check` warns of ground truth
   that does not match the video.
2. `baselines` provides simple reference methods, such as temporal smoothing of the pose.
3. `score` computes the errors of one method in one video, with the definitions in `metrics`.
4. `tables` averages these errors over the videos, and writes them as CSV, Markdown and LaTeX.

`check_data` is a quick trial before a long run: it scores only the initial pose estimates of
Human3.6M, to show whether the downloaded files are the right ones.
"""
