"""A crop's flow survives the way through the video's pixels."""

import numpy as np
import pytest

from flowpose.geometry.crop_flow import uncrop_flow
from flowpose.geometry.frames import CropTransform
from flowpose.geometry.restore_flow import restore_flow

FIRST = CropTransform((10, 20, 100, 150), (0.4, 0.4))
MOVED = CropTransform((14, 5, 80, 120), (0.5, 0.5))
NEARLY_UNSCALED = CropTransform((10, 20, 100, 150), (0.98, 0.98))


@pytest.mark.parametrize("crops", [(FIRST, FIRST), (FIRST, MOVED), (NEARLY_UNSCALED,) * 2])
def test_an_enlarged_flow_is_restored_and_no_other(crops, rng):
    flow = rng.normal(0, 3, (*crops[0].size[::-1], 2)).astype(np.float32)
    whole = uncrop_flow(flow, crops, (160, 200))
    np.testing.assert_allclose(restore_flow(whole, crops), flow, atol=1e-3)
    assert restore_flow(whole + rng.normal(0, 0.1, whole.shape), crops) is None
