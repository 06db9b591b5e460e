#!/usr/bin/env bash
# MMAction2 1.2.0 gives wrong motion when it mirrors optical flow.
#
# A mirror must invert x in every flow, and leave y alone. `RawFrameDecode` returns each flow as one
# image with the channels x and y. `Flip` treats the list as if x and y were images of their own,
# so it inverts both channels of every second flow, and nothing in the others. `TenCrop` inverts
# nothing. Below, every flow has x = 200 and y = 100, so a mirror should give 55 and 100.
#
# Output seen (Python 3.11):
#   Flip: [[55, 155], [200, 100], [55, 155], [200, 100]]
#   TenCrop, mirrored: [[200, 100], [200, 100], [200, 100], [200, 100]]
#
# Needs python3 (3.11) with venv, and downloads PyTorch. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
install() { venv/bin/python -m pip install --quiet --disable-pip-version-check "$@"; }
install torch==2.14.1 numpy==2.2.6 mmengine==0.10.7 mmcv-lite==2.1.0 scipy==1.17.1 einops==0.8.2
install --no-deps mmaction2==1.2.0
# The build with windows needs system libraries.
venv/bin/python -m pip uninstall --quiet --yes opencv-python opencv-python-headless
install --no-deps opencv-python-headless==4.12.0.88

cat >try.py <<'PYTHON'
import cv2
import numpy as np
from mmaction.datasets import Flip, RawFrameDecode, TenCrop

for t in range(4):
    for axis, value in ("x", 200), ("y", 100):
        cv2.imwrite(f"{axis}_{t}.jpg", np.full((16, 16), value, np.uint8))


def decode():
    keys = {"frame_dir": ".", "filename_tmpl": "{}_{}.jpg", "frame_inds": np.arange(4)}
    return RawFrameDecode()(keys | {"modality": "Flow"})


print("Flip:", [flow[0, 0].tolist() for flow in Flip(flip_ratio=1)(decode())["imgs"]])
print("TenCrop, mirrored:", [flow[0, 0].tolist() for flow in TenCrop(8)(decode())["imgs"][4:8]])
PYTHON
venv/bin/python try.py | grep -v 'mmengine - WARNING' | tee seen
diff seen - <<'EXPECTED'
Flip: [[55, 155], [200, 100], [55, 155], [200, 100]]
TenCrop, mirrored: [[200, 100], [200, 100], [200, 100], [200, 100]]
EXPECTED
