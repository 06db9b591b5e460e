"""A detector of objects from Hugging Face as a detector of people. It runs through transformers."""

import logging
from importlib.util import find_spec

import numpy as np
from jaxtyping import Float

from flowpose.arrays import RgbImage
from flowpose.errors import InputError, check

# DETR would enlarge every image to 800 px, which takes three times as long as this.
_MIN_SIDE_PX = 480

_log = logging.getLogger(__name__)


class HuggingFaceDetector:
    """Finds people with a model that has the class "person". No code is downloaded.

    Args:
        name: Its name on Hugging Face, such as "facebook/detr-resnet-50".
        device: A device of PyTorch, such as "cuda:1".

    Raises:
        InputError: transformers is missing, or there is no such detector of people.
    """

    def __init__(self, name: str, device: str) -> None:
        where = f"detector: {name}"
        remedy = 'run `make detectors`, or `pip install ".[detectors]"`'
        for package in ("transformers", "timm"):
            check(find_spec(package), where, f"it needs the package {package}", remedy)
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
            raise InputError(f"{where}: it cannot be loaded: {reason} ({remedy})") from error
        _log.info("%s, revision %s", name, getattr(model.config, "_commit_hash", "unknown"))
        self._model = model.eval().to(device, memory_format=torch.channels_last)
        classes = model.config.id2label.items()
        self._labels = [label for label, text in classes if text.lower() == "person"]
        check(self._labels, where, 'it has no class "person"', "use one that was trained on COCO")

    def __call__(self, image: RgbImage) -> Float[np.ndarray, "n 5"]:
        """Return the left, top, right and bottom of each person in px, and a score from 0 to 1."""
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
