"""The planning of sequences with several views. It extends the other modules of `planning`."""
