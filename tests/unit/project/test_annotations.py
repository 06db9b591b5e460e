"""Annotations, shapes included, are checked in `make test-shapes`: see tests/conftest.py."""

import os
import sys

import numpy as np
import pytest
from jaxtyping import TypeCheckError

from flowpose.geometry.joint_angles import joint_angles

pytestmark = pytest.mark.skipif("FLOWPOSE_SHAPES" not in os.environ, reason="make test-shapes")


def test_an_array_of_another_shape_is_an_error():
    with pytest.raises(TypeCheckError, match="parameter 'joints'"):
        joint_angles(np.zeros((2, 14, 2)))


def test_no_module_was_imported_before_the_checks_were_installed():
    modules = [module for name, module in sys.modules.items() if name.startswith("flowpose.")]
    assert len(modules) > 3
    loaders = {type(module.__spec__.loader).__module__ for module in modules}
    assert loaders == {"jaxtyping._import_hook"}
