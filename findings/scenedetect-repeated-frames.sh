#!/usr/bin/env bash
# PySceneDetect 0.7.2's AdaptiveDetector finds cuts in a steady pan if each image is shown 3 times.
#
# It is meant to tolerate a moving camera, as it compares each change with those of two frames on
# either side. But a video of 10 Hz that was converted to 30 Hz does not change in these. Some clips
# of JHMDB are of this kind. The pan below is the same in both runs, and has no cut.
#
# Output seen (Python 3.11):
#   10 Hz: []
#   30 Hz: [15, 30, 45]
#
# Needs python3 (3.11 or newer) with venv, on Linux. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
venv/bin/python -m pip install --quiet --disable-pip-version-check \
  scenedetect-headless==0.7.2 opencv-python-headless==4.11.0.86 numpy==2.2.6

cat >try.py <<'PYTHON'
import cv2
import numpy as np
from scenedetect import AdaptiveDetector, FrameTimecode

picture = cv2.resize(np.random.default_rng(0).integers(0, 256, (18, 50, 3), np.uint8), (400, 144))
pan = np.array([picture[:, 4 * t : 4 * t + 256] for t in range(20)])
for repeats in 1, 3:
    detector, cuts = AdaptiveDetector(), []
    for t, image in enumerate(pan.repeat(repeats, axis=0)):
        cuts += detector.process_frame(FrameTimecode(t, 10.0 * repeats), image)
    print(f"{10 * repeats} Hz:", [cut.frame_num for cut in cuts])
PYTHON
venv/bin/python try.py | tee seen
diff seen - <<'EXPECTED'
10 Hz: []
30 Hz: [15, 30, 45]
EXPECTED
