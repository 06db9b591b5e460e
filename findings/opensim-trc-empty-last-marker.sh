#!/usr/bin/env bash
# opensim 4.6 reads empty cells of a TRC file as a missing marker, but refuses the file if that marker is the last.
#
# Output seen (Python 3.11):
#   first marker empty: read
#   last marker empty: refused
#   last marker NaN: read
#
# Needs python3 (3.11 to 3.13) with venv. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
venv/bin/python -m pip install --quiet --disable-pip-version-check --no-compile opensim==4.6 numpy==2.4.6

cat >try.py <<'PYTHON'
from pathlib import Path

import opensim


def write_trc(rows):
    Path("markers.trc").write_text(
        "PathFileType\t4\t(X/Y/Z)\tmarkers.trc\n"
        "DataRate\tCameraRate\tNumFrames\tNumMarkers\tUnits\tOrigDataRate\tOrigDataStartFrame\tOrigNumFrames\n"
        f"1\t1\t{len(rows)}\t2\tm\t1\t1\t{len(rows)}\n"
        "Frame#\tTime\ta\t\t\tb\t\t\n\t\tX1\tY1\tZ1\tX2\tY2\tZ2\n\n"
        + "".join(f"{t + 1}\t{t}\t{row}\n" for t, row in enumerate(rows))
    )


for name, row in {
    "first marker empty": "\t\t\t1\t1\t1",
    "last marker empty": "1\t1\t1\t\t\t",
    "last marker NaN": "1\t1\t1\tNaN\tNaN\tNaN",
}.items():
    write_trc([row] * 3)
    try:
        opensim.TimeSeriesTableVec3("markers.trc")
        print(f"{name}: read")
    except RuntimeError:
        print(f"{name}: refused")
PYTHON
venv/bin/python try.py | tee seen
diff seen - <<'EXPECTED'
first marker empty: read
last marker empty: refused
last marker NaN: read
EXPECTED
