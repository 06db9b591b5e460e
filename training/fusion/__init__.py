"""The data, the training and the validation of the fusion network; see docs/fusion.md."""
