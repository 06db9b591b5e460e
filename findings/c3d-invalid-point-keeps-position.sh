#!/usr/bin/env bash
# c3d 0.6.0 writes a missing point with the position that the point had in an earlier frame.
# pupyC3D 0.1.3 and biomdp 0.11.2 then show a marker at rest, while ezc3d 1.7.2 shows a gap.
#
# The point below moves by 10 mm in each frame. In the third frame, it is given as NaN with the
# residual -1, which is C3D's mark of an invalid point. The writer reuses one buffer for all frames,
# and updates only the valid points. The file is valid, but two readers do not apply the residual.
# With NaN in the file, pupyC3D shows the gap, too. biomdp's default engine then gives 0.
#
# Output seen (numpy 2.2.6, Python 3.11), x of the four frames:
#   as c3d writes it: ezc3d [10.0, 20.0, nan, 40.0]
#   as c3d writes it: pupyC3D [10.0, 20.0, 20.0, 40.0]
#   as c3d writes it: biomdp [10.0, 20.0, 20.0, 40.0]
#   with NaN in the file: ezc3d [10.0, 20.0, nan, 40.0]
#   with NaN in the file: pupyC3D [10.0, 20.0, nan, 40.0]
#   with NaN in the file: biomdp [10.0, 20.0, 0.0, 40.0]
#
# Needs python3 (3.11 or newer) with venv. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
install="venv/bin/python -m pip install --quiet --disable-pip-version-check --no-compile"
$install c3d==0.6.0 ezc3d==1.7.2 pupyc3d==0.1.3 numpy==2.2.6 xarray==2026.9.0
# Its reader of C3D needs none of its other dependencies.
$install --no-deps biomdp==0.11.2

cat >try.py <<'PYTHON'
import warnings

import c3d
import ezc3d
import numpy as np
from biomdp.io.read_vicon_c3d import read_vicon_c3d
from pupyC3D import C3DFile


def show(title):
    for name, x in {
        "ezc3d": ezc3d.c3d("gap.c3d")["data"]["points"][0, 0],
        "pupyC3D": C3DFile("gap.c3d").get_point_data("toe")[:, 0],
        "biomdp": read_vicon_c3d("gap.c3d", "Trajectories").sel(n_var="toe", axis="x").values,
    }.items():
        print(f"{title}: {name}", x.tolist())


warnings.filterwarnings("ignore", "No analog data")
# For each frame and point: x, y, z, the residual and the cameras.
frames = np.zeros((4, 2, 5), np.float32)
frames[..., :3] = np.reshape([10, 20, 30, 40], (4, 1, 1))
frames[2, 0, :4] = np.nan, np.nan, np.nan, -1
writer = c3d.Writer(point_rate=100)
writer.set_point_labels(["toe", "hip"])
writer.add_frames([(points, np.empty((0, 0))) for points in frames])
with open("gap.c3d", "wb") as file:
    writer.write(file)
show("as c3d writes it")
with open("gap.c3d", "r+b") as file:
    file.seek(512 * (int(writer.header.data_block) - 1))
    file.write(frames[..., :4].tobytes())
show("with NaN in the file")
PYTHON
venv/bin/python try.py | tee seen
diff seen - <<'EXPECTED'
as c3d writes it: ezc3d [10.0, 20.0, nan, 40.0]
as c3d writes it: pupyC3D [10.0, 20.0, 20.0, 40.0]
as c3d writes it: biomdp [10.0, 20.0, 20.0, 40.0]
with NaN in the file: ezc3d [10.0, 20.0, nan, 40.0]
with NaN in the file: pupyC3D [10.0, 20.0, nan, 40.0]
with NaN in the file: biomdp [10.0, 20.0, 0.0, 40.0]
EXPECTED
