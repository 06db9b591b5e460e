"""The runs of users' pose models. All estimators that name the same model share its run."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from flowpose.errors import check
from flowpose.io.storage.user_files import check_user_code
from flowpose.run.inputs import digest_value
from flowpose.settings import EstimateSettings, PoseModelSettings


@dataclass
class ModelRun:
    """One run of a model on a video.

    Attributes:
        skeletons: The key `skeleton` of the "pose", of the "keypoints", or of both.
        files: Those that any of the estimators lists, and the file of the environment.
    """

    model: str
    weights: str | None
    boxes: bool
    only_used_frames: bool
    gpu: bool = False
    conda: str | None = None
    skeletons: dict[str, str | list[str]] = field(default_factory=dict)
    files: set[str] = field(default_factory=set)


def name_run(settings: PoseModelSettings) -> str:
    """Name the result of a model after its file, such as `my_model-3fa2c01b`."""
    stem = Path(settings.model.rpartition(":")[0]).stem
    return re.sub(r"\W", "_", stem) + "-" + digest_value(settings.call)[:8]


def list_runs(estimators: Mapping[str, EstimateSettings]) -> dict[str, ModelRun]:
    """Collect the models of some estimators, by the names of their results.

    Raises:
        InputError: A model has two environments, or one of its outputs has two skeletons.
    """
    runs: dict[str, ModelRun] = {}
    for name, estimator in estimators.items():
        for kind, keys in estimator.models.items():
            run = runs.setdefault(name_run(keys), ModelRun(*keys.call))
            run.gpu |= keys.gpu
            run.conda = run.conda or keys.conda
            problem = f"another estimator runs {keys.model} in {run.conda}"
            remedy = "to compare environments, give each estimator its own function"
            check(
                keys.conda in (None, run.conda), f"estimators.{name}.{kind}.conda", problem, remedy
            )
            run.files.update(filter(None, [*keys.files, keys.conda]))
            skeleton = run.skeletons.setdefault(kind, keys.skeleton)
            problem = f"another estimator gives {keys.model} the skeleton {skeleton}"
            check(skeleton == keys.skeleton, f"estimators.{name}.{kind}.skeleton", problem)
    return runs


def check_models(name: str, estimator: EstimateSettings) -> None:
    """Raise an InputError if a file of an estimator's models is missing or is not valid Python."""
    for kind, keys in estimator.models.items():
        where = f"estimators.{name}.{kind}"
        check_user_code(where, keys.model, keys.files)
        if keys.conda:
            check(Path(keys.conda).is_file(), f"{where}.conda: {keys.conda}", "no such file")
