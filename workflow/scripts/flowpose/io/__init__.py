"""Input and output: videos, ground-truth data sets, and the files that flowpose writes.

* `video` finds, decodes and encodes videos and folders of images.
* `datasets` reads the ground truth of data sets: joints and optical flow.
* `storage` reads and writes flowpose's own result files, and downloads external files.
* `npz` reads npz and pickle files without running code from them.
* `conventions` has the rules that apply to the joints of every tool and data set.
"""
