"""Writing an object into an npz file, as the paper's authors do."""

import numpy as np


def save(path, value):
    wrapped = np.empty((), object)
    wrapped[()] = value
    np.savez(path, results=wrapped)
