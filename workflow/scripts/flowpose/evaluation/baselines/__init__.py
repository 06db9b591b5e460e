"""The baselines against which the tables compare the methods."""
