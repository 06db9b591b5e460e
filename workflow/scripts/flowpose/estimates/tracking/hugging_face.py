"""Use an object detection model from Hugging Face as a person detector, through `transformers`."""

import logging

import numpy as np
from jaxtyping import Float

from flowpose._utils.extras import require
from flowpose.arrays import RgbImage
from flowpose.errors import InputError, check

# Small images are enlarged only to this shorter side. DETR's own 800 px take three times as long.
_MIN_SIDE_PX = 480

_log = logging.getLogger(__name__)


class HuggingFaceDetector:
    """Detects people with a Hugging Face object detection model that has the class "person".

    Only weights in the safetensors format and configuration files are downloaded, and no code.

    Args:
        name: The model's name on Hugging Face, such as "facebook/detr-resnet-50".
        device: The PyTorch device on which the model runs, such as "cuda:1".

    Raises:
        InputError: The package transformers or timm is not installed, the model cannot be loaded,
            or it has no class "person".
    """

    def __init__(self, name: str, device: str) -> None:
        where = f"detector: {name}"
        for package in ("transformers", "timm"):
            require(package, "detectors", where)
        try:
            import torch
            from transformers import AutoImageProcessor, AutoModelForObjectDetection

            # Otherwise, transformers would accept pickled weights, and fetch compiled kernels.
            model = AutoModelForObjectDetection.from_pretrained(
                name, trust_remote_code=False, use_safetensors=True, use_kernels=False
            )
            self._processor = AutoImageProcessor.from_pretrained(name, trust_remote_code=False)
        except (OSError, ValueError, ImportError) as error:
            _log.info("%s cannot be loaded", name, exc_info=error)
            reason = str(error).strip().splitlines()[0].split(". ")[0]
            remedy = "check the name and your connection; facebook/detr-resnet-50 is tested"
            raise InputError(f"{where}: cannot load the model: {reason} ({remedy})") from error
        _log.info("%s, revision %s", name, getattr(model.config, "_commit_hash", "unknown"))
        self._model = model.eval().to(device, memory_format=torch.channels_last)
        classes = model.config.id2label.items()
        self._labels = [label for label, text in classes if text.lower() == "person"]
        check(self._labels, where, 'the model has no class "person"', "use a model trained on COCO")

    def __call__(self, image: RgbImage) -> Float[np.ndarray, "n 5"]:
        """Detect the people in an RGB image of shape (H, W, 3).

        Returns:
            One row per detection, however low its score: left, top, right and bottom in px, and the
            score from 0 to 1.
        """
        import torch

        size = dict(self._processor.size)
        if side := size.get("shortest_edge"):
            size["shortest_edge"] = min(side, max(_MIN_SIDE_PX, min(image.shape[:2])))
        inputs = self._processor(images=image, size=size, return_tensors="pt")
        with torch.inference_mode():
            outputs = self._model(**inputs.to(self._model.device, self._model.dtype))
        (found,) = self._processor.post_process_object_detection(
            outputs, threshold=0, target_sizes=[image.shape[:2]]
        )
        rows = torch.column_stack([found["boxes"], found["scores"]]).float().cpu().numpy()
        return rows[np.isin(found["labels"].cpu().numpy(), self._labels)]
