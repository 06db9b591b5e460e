#!/usr/bin/env bash
# aniposelib 0.8.0 changes the order of its own cameras if a calibration has more than ten.
#
# CameraGroup.dump names the tables cam_0, cam_1, ..., and CameraGroup.load sorts these names as
# text. So cam_10 comes before cam_2. project and triangulate take the cameras by their position:
# after saving and loading, points belong to other cameras, and no error is raised.
#
# Output seen (Python 3.11):
#   saved:  A B C D E F G H I J K
#   loaded: A B K C D E F G H I J
#
# Needs python3 (3.11 or newer) with venv, on Linux. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
# The build of OpenCV that it asks for needs a display library, and jax is not needed for this.
venv/bin/python -m pip install --quiet --disable-pip-version-check --no-deps aniposelib==0.8.0
venv/bin/python -m pip install --quiet --disable-pip-version-check \
  opencv-python-headless==4.11.0.86 numba==0.61.2 numpy==2.2.6 scipy==1.15.3 pandas==2.2.3 \
  toml==0.10.2 tqdm==4.67.1

cat >try.py <<'PYTHON'
from aniposelib.cameras import Camera, CameraGroup

group = CameraGroup([Camera(name=name, size=(640, 480)) for name in "ABCDEFGHIJK"])
group.dump("calibration.toml")
print("saved: ", *group.get_names())
print("loaded:", *CameraGroup.load("calibration.toml").get_names())
PYTHON
venv/bin/python try.py | tee seen
diff seen - <<'EXPECTED'
saved:  A B C D E F G H I J K
loaded: A B K C D E F G H I J
EXPECTED
