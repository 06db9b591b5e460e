"""Stage 5: score the estimated poses and optical flow, and aggregate the errors into tables.

The steps, in the order in which an experiment runs them:

1. `baselines` provides simple reference methods, such as temporal smoothing of the pose.
2. `score` computes the errors of one method in one video, with the definitions in `metrics`.
3. `tables` averages these errors over the videos, and writes them as CSV, Markdown and LaTeX.

`check_data` is a quick trial before a long run: it scores only the initial pose estimates of
Human3.6M, to show whether the downloaded files are the right ones.
"""
