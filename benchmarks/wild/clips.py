"""List and read the labelled real clips in data/wild, which `prepare` has extracted.

DAVIS, JHMDB, MOT15 and LAAS Parkour are each split into a development half and a test half. This
module defines that split.
"""

from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from jaxtyping import Bool, Float, UInt8

from tools import ROOT

DATA = ROOT / "data/wild"
RESULTS = ROOT / "results/wild"
# DAVIS's halo is scored only in this many frames at the start of a clip. PETS09 is cut to them.
N_FRAMES = 40

DAVIS = {
    "development": ["breakdance", "dance-twirl", "hockey", "lucia", "parkour", "tennis"],
    "test": [
        *("breakdance-flare", "dance-jump", "hike", "kite-walk", "rollerblade", "stroller"),
        "swing",
    ],
}
# Clips of DAVIS with animals and vehicles. They are development data, but both halves run them.
WITHOUT_PEOPLE = [
    *("bear", "blackswan", "boat", "camel", "car-turn", "cows", "dog", "elephant", "flamingo"),
    *("goat", "libby", "mallard-fly", "mallard-water", "rhino"),
]
NOBODY = "DAVIS without people"
# The TAP-Vid clips with points on people, and their indices in TAP-Vid. They are not split into
# halves.
TAP_VID = {
    "judo": 6,
    "dogs-jump": 8,
    "parkour": 9,
    "india": 10,
    "bike-packing": 18,
    "shooting": 19,
    "lab-coat": 20,
    "dance-twirl": 23,
    "mbike-trick": 27,
    "loading": 28,
}
# The MOT15 clips of each half, with their frame rates in Hz.
MOT15 = {"development": {"TUD-Campus": 25, "TUD-Stadtmitte": 25}, "test": {"PETS09-S2L1": 7}}
# The IDs of the men in each half of LAAS Parkour. The name of a clip ends with such an ID.
PARKOUR_MEN = {"development": ["PKLP", "PKLT"], "test": ["PKFC", "PKMT"]}
HEAVY_LANDMARKS = DATA / "pose_landmark_heavy.tflite"
# JHMDB's actions are split alphabetically. This action and all later ones are the test half.
_FIRST_TEST_ACTION = "pullup"
_DAVIS_HZ, _JHMDB_HZ = 24, 30


@dataclass(frozen=True)
class LabelledClip:
    """A video clip that is stored as a folder of frames, with its labels.

    Depending on the data set, the labels are masks, point tracks, joints or boxes.

    Attributes:
        dataset: The name of the data set, such as "DAVIS".
        folder: The folder that contains frames/ and the labels.
        fps: The frame rate in Hz.
    """

    dataset: str
    folder: Path
    fps: int

    @property
    def source(self) -> str:
        """The name of the video from which a JHMDB clip, `<video>_<action>_<tags>`, was cut."""
        return self.folder.name.rsplit(f"_{self.folder.parent.name}_", 1)[0]

    def read_frames(self) -> UInt8[np.ndarray, "T H W 3"]:
        """Read all frames of the clip as RGB images."""
        return self._read_images("frames", cv2.IMREAD_COLOR_RGB)

    def read_masks(self) -> Bool[np.ndarray, "T H W"]:
        """Read the mask of the labelled people and objects in each frame."""
        return self._read_images("persons", cv2.IMREAD_GRAYSCALE) > 0

    def read_joints(self) -> Float[np.ndarray, "T 12 2"]:
        """Read the labelled 2D positions of the 12 limb joints in pixels, in `METRO_14` order."""
        return np.load(self.folder / "joints.npy")

    def read_points(self) -> Float[np.ndarray, "T n 2"]:
        """Read the labelled tracks of points on people in pixels, with NaN for hidden points."""
        return np.load(self.folder / "points.npy")

    def _read_images(self, kind: str, mode: int) -> np.ndarray:
        """Read all images of the subfolder `kind`, sorted by name, with the OpenCV flag `mode`."""
        return np.array([cv2.imread(file, mode) for file in sorted((self.folder / kind).iterdir())])


def list_clips(half: str) -> list[LabelledClip]:
    """List the clips of DAVIS, MOT15 and JHMDB that belong to one half of the benchmark.

    Args:
        half: "development" or "test". Both include the DAVIS clips without people.

    Returns:
        The clips, beginning with the data sets that take the longest to process.
    """
    clips = [LabelledClip("DAVIS", DATA / "DAVIS" / name, _DAVIS_HZ) for name in DAVIS[half]]
    clips += [LabelledClip("MOT15", DATA / "MOT15" / name, hz) for name, hz in MOT15[half].items()]
    clips += [LabelledClip(NOBODY, DATA / "nobody" / n, _DAVIS_HZ) for n in WITHOUT_PEOPLE]
    for folder in sorted(DATA.glob("JHMDB/*/*")):
        if (folder.parent.name >= _FIRST_TEST_ACTION) == (half == "test"):
            clips.append(LabelledClip("JHMDB", folder, _JHMDB_HZ))
    return clips


def list_tap_vid() -> list[LabelledClip]:
    """List the ten TAP-Vid clips that have labelled points on people."""
    return [LabelledClip("TAP-Vid", DATA / "TAP-Vid" / name, _DAVIS_HZ) for name in TAP_VID]


def list_parkour(half: str) -> list[Path]:
    """List the folders of the LAAS Parkour clips that one half of the benchmark scores.

    Args:
        half: "development" for the clips of two of the four men. "test" gives the clips of all
            four, because there are so few.
    """
    men = PARKOUR_MEN["development"] + PARKOUR_MEN["test"] * (half == "test")
    return [folder for man in men for folder in sorted(DATA.glob(f"Parkour/*_{man}"))]
