#!/usr/bin/env bash
# Pose2Sim 0.10.49: the utility calib_qca_to_toml writes the positions of cameras in kilometres.
#
# Qualisys has millimetres, and Pose2Sim's calibrations have metres. The utility divides by 1000
# twice. The cameras of Pose2Sim's own demo then stand 3 mm from the origin instead of 3 m. Nothing
# warns, and projections stay right, so a triangulated person is simply 2 mm tall.
#
# Output seen (Python 3.11):
#   distance of the first camera in Qualisys's file: 3062 mm
#   length of its translation in the converted file: 0.003062
#
# Needs python3 (3.11 or newer) with venv, on Linux. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
# The utility needs few of the package's dependencies.
venv/bin/python -m pip install --quiet --disable-pip-version-check --no-deps pose2sim==0.10.49
venv/bin/python -m pip install --quiet --disable-pip-version-check \
  lxml==6.0.0 numpy==2.2.6 opencv-python-headless==4.11.0.86 toml==0.10.2 2>/dev/null
package=$(echo venv/lib/python3*/site-packages/Pose2Sim)
cp "$package/Demo_SinglePerson/calibration/Calib.qca.txt" .
venv/bin/python "$package/Utilities/calib_qca_to_toml.py" -i Calib.qca.txt -o Calib.toml >/dev/null

cat >try.py <<'PYTHON'
import math
import tomllib
from xml.etree import ElementTree

position = ElementTree.parse("Calib.qca.txt").find("cameras/camera/transform").attrib
millimetres = math.hypot(*(float(position[axis]) for axis in "xyz"))
with open("Calib.toml", "rb") as file:
    translation = next(iter(tomllib.load(file).values()))["translation"]
print(f"distance of the first camera in Qualisys's file: {millimetres:.0f} mm")
print(f"length of its translation in the converted file: {math.hypot(*translation):.4g}")
PYTHON
venv/bin/python try.py | tee seen
diff seen - <<'EXPECTED'
distance of the first camera in Qualisys's file: 3062 mm
length of its translation in the converted file: 0.003062
EXPECTED
