"""The data that pass between the steps. This package knows no files."""
