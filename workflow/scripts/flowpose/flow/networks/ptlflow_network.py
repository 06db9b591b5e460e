"""An adapter that lets flowpose run and finetune the flow networks of the ptlflow package.

The setting `flow.model: ptlflow:NAME` selects such a network (docs/how-to/own-network.md).
Snakemake tracks the code of this module, so editing it makes the workflow repeat every finetuning
of a ptlflow network.
"""

from typing import Any

import torch
from torch import nn
from torch.nn.functional import avg_pool2d

from flowpose.arrays import File
from flowpose.flow.networks.checkpoint_files import check_loaded
from flowpose.flow.networks.custom_network import CustomNetwork, Images
from flowpose.flow.networks.padding import CELL_PX
from flowpose.flow.networks.ptlflow_models import build_model, download_checkpoint, run_model
from flowpose.flow.networks.weight_files import read_checkpoint, set_weights
from flowpose.settings import is_checkpoint_name
from flowpose.settings.flow_kinds import PTLFLOW_RAFT, parse_model

# What ptlflow restores from a checkpoint beside the weights. Some networks compute with these.
_HYPERPARAMETERS = ("train_size", "train_avg_length", "extra_params")


class PtlflowNetwork(CustomNetwork):
    """An optical flow network from the ptlflow package.

    ptlflow's models expect a dictionary of BGR images. This class wraps them so that they take two
    RGB images, like any other `CustomNetwork`. Among ptlflow's models, only RAFT can be given an
    initial flow.
    """

    @classmethod
    def load(cls, name: str, weights: File | None) -> nn.Module:
        """Build a model of the ptlflow package, and load its weights and hyperparameters.

        Args:
            name: The value of the setting `flow.model`, such as "ptlflow:sea_raft_m".
            weights: A checkpoint file, or the name of pretrained weights to download, such as
                "things". It must not be None.

        Returns:
            The PyTorch module.

        Raises:
            InputError: The model cannot be built, or the checkpoint cannot be obtained or does not
                fit the model.
        """
        assert weights is not None
        model_name = parse_model(name)[1]
        if is_checkpoint_name(weights):
            weights = download_checkpoint(model_name, str(weights))
        model = build_model(model_name)
        content = read_checkpoint(weights, name)
        # Hyperparameters come first, because MatchFlow builds a new encoder for its `train_size`.
        saved = content.get("hyper_parameters", {}) if isinstance(content, dict) else {}
        for key in saved.keys() & _HYPERPARAMETERS:
            check_loaded(saved[key], weights)
            setattr(model, key, saved[key])
        # MemFlow reads `train_avg_length` only here.
        if hasattr(model, "clear_memory"):
            model.clear_memory()
        # After one inference, RPKNet would use cached copies of its weights, which get no gradient.
        for layer in model.modules():
            if hasattr(layer, "cache_weights"):
                layer.cache_weights = False
        set_weights(model, content, weights, name)
        return model

    def takes(self, option: str) -> bool:
        """Check whether the ptlflow model supports an option, which is given by its name.

        The option "iterations" sets the number of update iterations. The option "initial_flow"
        gives the model a flow to start from.
        """
        if option == "iterations":
            # Some models have a list instead, with a number for each scale.
            return isinstance(getattr(self.model, "iters", None), int)
        return parse_model(self.name)[0] is PTLFLOW_RAFT

    @property
    def _stride_px(self) -> int:
        """The number of pixels of which the padded image's height and width must be multiples: 8.

        A ptlflow model that needs a larger multiple adds further padding itself.
        """
        return CELL_PX

    def _call(self, images: Images, next_images: Images, **options: Any) -> Any:
        """Run the ptlflow model on two padded RGB images, and return its flow in pixels.

        `options` may contain `iterations` and `initial_flow`. ptlflow's models have no such
        arguments, so the corresponding attributes of the model are overwritten before it runs, and
        are restored afterwards.
        """
        changes = {"iters": options["iterations"]} if "iterations" in options else {}
        if "initial_flow" in options:
            # ptlflow's input `prev_preds` cannot serve as the start, because it is warped forward
            # first. So RAFT's starting positions are replaced, which are in cells of 8 x 8 px.
            grid, _ = self.model.initialize_flow(images)  # type: ignore[operator]
            positions = grid + avg_pool2d(options["initial_flow"], CELL_PX) / CELL_PX
            changes["initialize_flow"] = lambda _: (grid, positions)
        attributes = vars(self.model)
        earlier = {name: attributes[name] for name in changes.keys() & attributes.keys()}
        attributes |= changes
        self._forget_cached_tensors()
        try:
            pair = torch.stack([images, next_images], dim=1).flip(2)
            return run_model(self.model, self.name, pair)
        finally:
            for name in changes:
                del attributes[name]
            attributes |= earlier
            self._forget_cached_tensors()

    def _forget_cached_tensors(self) -> None:
        """Clear the tensors that some ptlflow models derive from their weights and then cache.

        These models assume that their weights are constant in evaluation mode, but a finetuning
        changes them.
        """
        for layer in self.model.modules():
            attributes = vars(layer)
            if "cached_pos_code" in attributes:  # CRAFT
                attributes["cached_pos_code"] = None
            if "weight" in attributes and hasattr(layer, "weight_h"):  # RAPIDFlow and others
                attributes["weight"] = None

    def _make_checkpoint(self) -> dict[str, Any]:
        """Build the content of a checkpoint file in ptlflow's format: weights and hyperparameters.

        `ptlflow.get_model(name, ckpt_path=...)` can load such a file.
        """
        values = {key: getattr(self.model, key) for key in _HYPERPARAMETERS}
        given = {key: value for key, value in values.items() if value is not None}
        return {"state_dict": super()._make_checkpoint(), "hyper_parameters": given}
