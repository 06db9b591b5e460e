"""Evaluation of estimated poses and optical flow, from the ground truth to the result tables.

The steps, in the order in which a study runs them:

1. `assemble_truth` and `assemble_true_flow` bring a dataset's joint labels and ground-truth flow
   into the time and the pixels of the processed frames. `truth_check` warns of labels that do not
   belong to the video.
2. `baselines` computes the simple methods with which the real ones are compared.
3. `score` computes the errors of one method in one video, with the definitions in `metrics`.
4. `tables` averages these errors over the videos, and writes them as CSV, Markdown and LaTeX.

`check_data` is a quick trial before a long run: it scores only the initial pose estimates of
Human3.6M, to show whether the downloaded files are the right ones.
"""
