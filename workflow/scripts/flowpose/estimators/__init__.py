"""The pose estimators that the workflow runs."""
