"""The inputs and parameters of the rules in check.smk."""

from typing import Any

from planning.dataset import Dataset
from planning.given_files import exit_on_input_error
from planning.human36m import compare_with_test_set
from planning.stage_settings import ESTIMATE_KEYS


@exit_on_input_error()
def list_checked_estimators(dataset: Dataset) -> list[str]:
    """List the estimators whose errors the rule `check` shows, which it does for Human3.6M."""
    dataset.check_human36m()
    return dataset.estimators if dataset.config.human36m else []


def list_checked_files(dataset: Dataset, estimator: str) -> list[str]:
    """List the videos, estimates and labels of all sequences, once each."""
    paths = []
    for item in dataset.sequences.values():
        files = item.locate_estimates(estimator).files | item.truth.files
        paths += [item.video, *files.values()]
    return list(dict.fromkeys(paths))


def describe_estimates(dataset: Dataset, estimator: str) -> dict[str, dict[str, Any]]:
    """Collect the files and settings with which each sequence's initial pose is scored."""
    return {
        name: {
            "video": item.video,
            "settings": item.select(*ESTIMATE_KEYS, estimator=estimator),
            "calibrated_size": item.entry["calibrated_size"],
            "only_with_person": item.get_estimator(estimator).are_tracked,
            **item.locate_estimates(estimator),
            **item.truth,
        }
        for name, item in dataset.sequences.items()
    }


def compare_with_metro(dataset: Dataset, estimator: str) -> str | None:
    """Say how this run differs from METRO's test set; None if the poses are not METRO's."""
    config = dataset.config
    if (config.estimators[estimator].pose or {}).get("format") != "metro":
        return None
    human36m = config.human36m.model_dump(mode="json")
    return compare_with_test_set(human36m, config.frames, len(dataset.sequences))
