"""Input and output that all stages share.

* `storage` reads and writes flowpose's own result files, and downloads external files.
* `npz` reads npz and pickle files without running code from them.
* `frame_order` orders a folder's images, flows or masks by their names, and notices a gap.
* `file_kinds` names the format of a file that flowpose does not read.
* `joints` has the rules that apply to the joints of every tool and data set.
"""
