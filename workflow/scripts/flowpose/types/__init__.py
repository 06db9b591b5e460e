"""The data types that pass between the steps. This package does no I/O."""
