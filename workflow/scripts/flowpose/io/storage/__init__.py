"""The HDF5 files of the workflow, downloads, tables, and the records of jobs."""
