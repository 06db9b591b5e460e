"""Score flowpose on real videos with labels from public data sets: `make results-wild`.

docs/explanations/benchmarks.md shows and explains the results. There are two programs: `run`
computes all tables, and `own_network` scores a user's flow network. They use these modules:

* `prepare` extracts the data sets to data/wild, and `clips` lists and reads their clips.
* `flows` runs the optical flow methods that are compared.
* `points` scores a flow at labelled points, and `outline` scores it beside a person's outline.
  `tap_vid` applies both to TAP-Vid, and makes its tables.
* `people` scores the detection and tracking of people.
* `joints` scores the 2D joints on JHMDB, and `parkour` scores the 3D pose on LAAS Parkour.
* `cuts` scores the detection of cuts between shots.
* `tables` makes the remaining tables.
"""
