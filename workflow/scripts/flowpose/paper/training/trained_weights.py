"""The choice of the weights that a finetuning trains, by the setting `trained`."""

import logging
from collections.abc import Iterator
from contextlib import contextmanager
from fnmatch import fnmatchcase

from flowpose._utils.messages import name_some
from flowpose.errors import check
from flowpose.flow.networks.network import Network
from flowpose.flow.networks.tensors import freeze
from flowpose.settings import FinetuningSettings

_log = logging.getLogger(__name__)


@contextmanager
def train_only_chosen(network: Network, settings: FinetuningSettings) -> Iterator[None]:
    """Freeze all weights in a `with` block, but those that both the mode and `trained` choose.

    Raises:
        InputError: No weight remains.
    """
    weights, patterns = dict(network.model.named_parameters()), settings.trained
    problem = "the network has no parameters to finetune"
    check(weights, "flow.model", problem, "choose a trainable PyTorch network")
    offered = network.list_trainable(settings.mode)
    problem = f"no parameter that the {settings.mode} mode trains has requires_grad"
    check(offered, "flow.model", problem, "look for requires_grad=False in the network")

    chosen = {name for name in offered if any(fnmatchcase(name, each) for each in patterns)}
    problem = f"{patterns} matches no parameter that the {settings.mode} mode trains"
    check(chosen, "trained", problem, f"these are {name_some(offered)}")
    for pattern in patterns:
        if not any(fnmatchcase(name, pattern) for name in weights):
            _log.warning("trained: %r matches no parameter of %s", pattern, network.name)
    with freeze(weights[name] for name in weights.keys() - chosen):
        yield
