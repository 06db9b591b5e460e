# The test half of JHMDB, in place of the development half of config/jhmdb.yaml.
#     make jhmdb HALF=test
dataset: jhmdb-test
sequences: data/wild/JHMDB-study/test.tsv

# MediaPipe's detector finds nobody in this clip.
exclude: [run-3]
note: >-
  One of the 42 clips is left out, because the tracker finds nobody in it.
  Some clips were cut from the same video, which the confidence intervals ignore.
