"""The settings of the pose refinement are validated."""

from dataclasses import FrozenInstanceError, fields
from pathlib import Path

import numpy as np
import pytest
import yaml

from flowpose.config import MAX_HEIGHT_M, MIN_HEIGHT_M, EnergyConfig, check_height
from flowpose.errors import InputError

SCHEMA = Path(__file__).parents[2] / "workflow" / "schemas" / "config.schema.yaml"


@pytest.mark.parametrize("value", [0, -0.1, np.inf, np.nan, True])
def test_every_sigma_must_be_positive_and_finite(value):
    for field in fields(EnergyConfig):
        with pytest.raises(InputError, match=f"{field.name}: .* is not a positive, finite number"):
            EnergyConfig(**{field.name: value})


def test_a_config_cannot_be_changed():
    """One instance is the default of every call."""
    with pytest.raises(FrozenInstanceError):
        EnergyConfig().sigma_flow_m = 1.0


def test_the_range_of_heights_is_that_of_the_schema():
    schema = yaml.safe_load(SCHEMA.read_text())["$defs"]["height"]
    assert (schema["minimum"], schema["maximum"]) == (MIN_HEIGHT_M, MAX_HEIGHT_M)
    for height in (None, MIN_HEIGHT_M, 2, MAX_HEIGHT_M):
        check_height(height)
