#!/usr/bin/env bash
# The InverseKinematicsTool of opensim 4.6 stops after 2 s of markers unless it gets an end time. It reports success.
#
# Output seen (Python 3.11):
#   > default range: -inf to 2 s
#   > markers until 5 s, motion until 2 s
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


opensim.Logger.setLevelString("warn")
write_trc(["0\t0\t0\t0\t1\t0"] * 6)
model = opensim.Model()
body = opensim.Body("body", 1, opensim.Vec3(0), opensim.Inertia(1))
model.addBody(body)
model.addJoint(opensim.PinJoint("pin", model.getGround(), body))
model.addMarker(opensim.Marker("a", body, opensim.Vec3(0)))
model.addMarker(opensim.Marker("b", body, opensim.Vec3(0, 1, 0)))
model.initSystem()
tool = opensim.InverseKinematicsTool()
tool.setModel(model)
tool.setMarkerDataFileName("markers.trc")
tool.setOutputMotionFileName("motion.mot")
print(f"> default range: {tool.getStartTime():g} to {tool.getEndTime():g} s")
tool.setStartTime(0)
assert tool.run()
end = opensim.TimeSeriesTable("motion.mot").getIndependentColumn()[-1]
print(f"> markers until 5 s, motion until {end:g} s")
PYTHON
venv/bin/python try.py | grep "^>" | tee seen
diff seen - <<'EXPECTED'
> default range: -inf to 2 s
> markers until 5 s, motion until 2 s
EXPECTED
