#!/usr/bin/env bash
# OpenCV 5.1.0 warps images wrongly if the second map of `remap` is an empty array instead of None.
#
# If the first map has both coordinates, the second one is to be empty, and np.empty(0) is accepted for it. But with
# linear interpolation, an identity map then no longer returns the image. There is no error or warning. Images of two
# channels, such as flows, are still right. So a forward-backward error looks fine while a photometric error is wrong.
#
# Output seen (Python 3.11): whether an identity map returns the image.
#   channels 1: None True, empty array False, two maps True
#   channels 2: None True, empty array True, two maps True
#   channels 3: None True, empty array False, two maps True
#
# Needs python3 (3.11 or newer) with venv. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
venv/bin/python -m pip install --quiet --disable-pip-version-check numpy==2.4.6 opencv-python-headless==5.1.0.95

venv/bin/python - <<'PYTHON'
import cv2
import numpy as np

identity = np.dstack(np.indices((40, 50), np.float32)[::-1])
maps = {"None": (identity, None), "empty array": (identity, np.empty(0)), "two maps": cv2.split(identity)}
for channels in (1, 2, 3):
    image = np.random.default_rng(0).integers(0, 255, (40, 50, channels), np.uint8).squeeze()
    same = {name: np.array_equal(cv2.remap(image, *both, cv2.INTER_LINEAR), image) for name, both in maps.items()}
    print(f"channels {channels}:", ", ".join(f"{name} {value}" for name, value in same.items()))
    assert list(same.values()) == [True, channels == 2, True]
PYTHON
