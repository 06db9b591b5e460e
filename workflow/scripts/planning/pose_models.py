"""Plan the Snakemake jobs that run a user's own pose estimation models.

The workflow's config can define several pose estimators, each of which says where its 2D keypoints
and its 3D pose come from. If two estimators call the same model with the same inputs, that model
runs only once per video, and both use its output.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from flowpose.errors import check
from flowpose.io.storage.hashes import digest_value
from flowpose.io.storage.user_files import check_user_code
from flowpose.settings import EstimateSettings, PoseModelSettings


@dataclass
class ModelRun:
    """One run of a user's pose model on a video, with the settings that its Snakemake job needs.

    Several pose estimators in the config can share the output of one run.

    Attributes:
        model: The function that builds the model, such as `my_model.py:build`.
        weights: The path of the model's weights, if any.
        boxes: Whether the model is given the person's bounding box from flowpose's tracker.
        only_used_frames: Whether the model sees only the frames selected for processing, instead of
            all frames of the video.
        gpu: Whether the job may use a GPU.
        conda: The file of the model's own conda environment, if any.
        skeletons: The joint layout of the model's 3D output under the key "pose", and that of its
            2D output under "keypoints". Outputs that are not used have no entry.
        files: Other files that the model depends on, including its conda environment file. If one
            of them changes, the model runs again.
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
    """Create the name under which a pose model's output is saved, such as `my_model-3fa2c01b`.

    The name consists of the model's file name and a hash of the settings that determine its output.
    """
    stem = Path(settings.model.rpartition(":")[0]).stem
    return re.sub(r"\W", "_", stem) + "-" + digest_value(settings.call)[:8]


def list_runs(estimators: Mapping[str, EstimateSettings]) -> dict[str, ModelRun]:
    """List the jobs that are needed to run the user's own pose models, without duplicates.

    The workflow's config can define several pose estimators, each of which may call a user's model.
    Estimators that call the same model with the same inputs share one job.

    Args:
        estimators: The settings of each pose estimator in the config, by name.

    Returns:
        The settings of each job, by the name under which its output is saved.

    Raises:
        InputError: Two estimators that share a job specify different conda environments, or
            different joint layouts (skeletons) for its output.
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
            remedy = "use the same skeleton in both estimators"
            check(skeleton == keys.skeleton, f"estimators.{name}.{kind}.skeleton", problem, remedy)
    return runs


def check_models(name: str, estimator: EstimateSettings) -> None:
    """Check that the files of a user's own pose models exist, before any job runs.

    Args:
        name: The name of the pose estimator in the config, for the error message.
        estimator: That estimator's settings, which specify the models.

    Raises:
        InputError: A model's Python file, conda environment or other listed file is missing, or the
            Python file has a syntax error.
    """
    for kind, keys in estimator.models.items():
        where = f"estimators.{name}.{kind}"
        check_user_code(where, keys.model, keys.files)
        if keys.conda:
            hint = "give the path of a conda environment's YAML file"
            check(Path(keys.conda).is_file(), f"{where}.conda: {keys.conda}", "no such file", hint)
