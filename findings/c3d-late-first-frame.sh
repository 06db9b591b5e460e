#!/usr/bin/env bash
# c3d 0.6.0 changes the number of the first frame if it is above 65,535, and then counts a frame
# that does not exist.
#
# TRIAL:ACTUAL_START_FIELD has two words of 16 bits. The library multiplies the upper one by 65,535
# instead of 65,536. It does so once while it writes, and again while it reads. At 240 Hz, this
# concerns every part of a recording that begins after 4.6 minutes.
#
# Output seen (numpy 2.2.6, Python 3.11):
#   written: 100 frames from 60000, read: 100 frames from 60000
#   written: 100 frames from 70000, read: 101 frames from 69998
#
# Needs python3 (3.11 or newer) with venv. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
venv/bin/python -m pip install --quiet --disable-pip-version-check c3d==0.6.0 numpy==2.2.6

cat >try.py <<'PYTHON'
import warnings

import c3d
import numpy as np

warnings.filterwarnings("ignore", "No analog data")
for first in (60_000, 70_000):
    writer = c3d.Writer(point_rate=240)
    writer.set_point_labels(["point"])
    writer.set_start_frame(first)
    writer.add_frames([(np.ones((1, 5), np.float32), np.empty((0, 0))) for _ in range(100)])
    with open("late.c3d", "wb") as file:
        writer.write(file)
    with open("late.c3d", "rb") as file:
        numbers = [number for number, _, _ in c3d.Reader(file).read_frames()]
    print(f"written: 100 frames from {first}, read: {len(numbers)} frames from {numbers[0]}")
PYTHON
venv/bin/python try.py | tee seen
diff seen - <<'EXPECTED'
written: 100 frames from 60000, read: 100 frames from 60000
written: 100 frames from 70000, read: 101 frames from 69998
EXPECTED
