# The test half of JHMDB, in place of the development half of config/jhmdb.yaml.
#     make jhmdb HALF=test
dataset: jhmdb-test
sequences: data/wild/JHMDB-study/test.tsv
exclude: []
note: >-
  Clips in which the tracker finds nobody are left out.
  Some clips were cut from the same video, which the confidence intervals ignore.
