"""Render synthetic videos of a moving person, with exact optical flow and joints: `make scenes`.

README.md in this folder describes the scenes and their files. The modules, in the order of their
use:

1. `catalog` defines the scenes.
2. `skinning` loads the body model, and poses it from motion capture.
3. `clothing` gives the body its clothes and colours.
4. `rasterizer` has the camera, and finds the visible triangles.
5. `room` draws the background.
6. `ground_truth` computes the flow, the occlusions and the person's mask.
7. `render` is the program that combines these steps and writes the files.
"""

import sys
from pathlib import Path

# `make scenes` installs the body model anny in this folder of the virtual environment.
sys.path.append(str(Path(sys.prefix, "scenes")))
