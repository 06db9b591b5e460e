"""The steps of a finetuning. An edit here repeats all finetunings."""

import math

from flowpose.settings import FinetuningSettings

# An epoch of the fast finetuning stands for this many of the exact one.
_FAST_EPOCH = 4


def choose_schedule(settings: FinetuningSettings) -> tuple[int, float]:
    """Choose the epochs and the learning rate with which a network is really trained.

    The settings give those of the exact finetuning. The size of Adam's steps is about its learning
    rate. So the fast finetuning moves the weights as far as the exact one, in fewer and larger
    steps.
    """
    if settings.mode == "exact":
        return settings.epochs, settings.learning_rate
    epochs = math.ceil(settings.epochs / _FAST_EPOCH)
    return epochs, settings.learning_rate * settings.epochs / epochs
