"""Seeds for the global random generators, from which a user's network may draw."""

import random
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import numpy as np
import torch


@contextmanager
def seeded(seed: int, device: torch.device, step: int | None = None) -> Iterator[None]:
    """Seed the generators of Python, NumPy and PyTorch in a `with` block, and then restore them.

    Args:
        seed: An integer from 0 to 2³² - 1.
        device: The device on which the block computes. The CPU's generator is always seeded.
        step: The number of a training step. Each step draws other numbers, which do not depend on
            the steps before it, so that a resumed training equals an uninterrupted one.
    """
    if step is not None:
        seed = int(np.random.SeedSequence([seed, step]).generate_state(1)[0])
    generators = [torch.default_generator]
    if device.type == "cuda":
        index = torch.cuda.current_device()
        generators.append(torch.cuda.default_generators[index])
    with ExitStack() as stack:
        stack.callback(random.setstate, random.getstate())
        stack.callback(np.random.set_state, np.random.get_state())  # noqa: NPY002
        random.seed(seed)
        np.random.seed(seed)  # noqa: NPY002
        for generator in generators:
            stack.callback(generator.set_state, generator.get_state())
            generator.manual_seed(seed)
        yield
