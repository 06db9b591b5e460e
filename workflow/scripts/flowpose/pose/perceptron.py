"""A perceptron with residual blocks in NumPy, like `Perceptron` in training/common.py."""

from collections.abc import Callable
from functools import cache

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.readers.npz import read_npz


def run_perceptron(
    features: Float[np.ndarray, "n features"], file: File, script: str
) -> Float[np.ndarray, "n outputs"]:
    """Run a network on n examples, and return the outputs of its last layer.

    Args:
        file: The weights and biases of the linear layers, in order.
        script: The script that writes this file, for the error message.

    Raises:
        InputError: The file does not have the weights of a network with these features.
    """
    first, *hidden, last = _load_layers(file, features.shape[1], script)
    x = _gelu(first(features))
    for linear_1, linear_2 in zip(hidden[::2], hidden[1::2], strict=True):
        x = x + linear_2(_gelu(linear_1(_layer_norm(x))))
    return last(_layer_norm(x))


@cache
def _load_layers(file: File, n_features: int, script: str) -> list[Callable[..., np.ndarray]]:
    """Load the linear layers of a network, in order."""
    arrays = list(read_npz(file).values())
    fits = len(arrays) >= 4 and arrays[0].shape[1:] == (n_features,)
    check(fits, file, "not the weights of this network", f"{script} writes them")
    arrays = [array.astype(np.float32) for array in arrays]
    pairs = zip(arrays[::2], arrays[1::2], strict=True)
    return [lambda x, weight=weight, bias=bias: x @ weight.T + bias for weight, bias in pairs]


def _layer_norm(x: Float[np.ndarray, "n width"]) -> Float[np.ndarray, "n width"]:
    """Normalise each row to mean 0 and variance 1."""
    x = x - x.mean(-1, keepdims=True)
    return x / np.sqrt((x**2).mean(-1, keepdims=True) + 1e-5)


def _gelu(x: Float[np.ndarray, "n width"]) -> Float[np.ndarray, "n width"]:
    """Apply the GELU activation in its tanh approximation (Hendrycks and Gimpel 2016)."""
    return x / 2 * (1 + np.tanh(np.sqrt(2 / np.pi).astype(x.dtype) * (x + 0.044715 * x * x * x)))
