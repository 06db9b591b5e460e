"""Reading and writing videos, the estimates of other tools, data sets, and our own files."""
