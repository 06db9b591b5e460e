"""Visualisation of the results as figures, videos and web pages.

For one video:

* `page` writes the interactive web page. `summary` writes its sentences, and `evaluation` adds the
  ground truth and the errors.
* `overlay` draws the skeletons onto the video, with the text boxes of `text_labels`.
* `encoding` writes such videos as MP4 files.
* `flow_panels` colour-codes the optical flow for the page and the overlay.
* `overview` draws people.png, from which the user picks a person.

For an experiment with several methods:

* `methods_figure` draws figure.png, and `cycles_figure` draws cycles.png. Both show the pair of
  frames that `example` reads, in the Matplotlib panels of `panels`.
* `sweep_figure` draws sweep.png.

`palette` has the colours and the drawing functions that all of these share.
"""
