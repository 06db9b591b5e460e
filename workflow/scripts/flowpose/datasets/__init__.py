"""Reading ground truth: the joints and flows of data sets."""
