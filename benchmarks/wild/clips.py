"""The labelled clips, and their split into a half for development and a half for the test."""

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
# Clips of TAP-Vid with points on people, each with its number there. They have no halves.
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
# Each with its frame rate, Hz.
MOT15 = {"development": {"TUD-Campus": 25, "TUD-Stadtmitte": 25}, "test": {"PETS09-S2L1": 7}}
# The name of each clip of LAAS Parkour ends with that of its man.
PARKOUR_MEN = {"development": ["PKLP", "PKLT"], "test": ["PKFC", "PKMT"]}
HEAVY_LANDMARKS = DATA / "pose_landmark_heavy.tflite"
# JHMDB's actions are split in the order of the alphabet.
_FIRST_TEST_ACTION = "pullup"
_DAVIS_HZ, _JHMDB_HZ = 24, 30


@dataclass(frozen=True)
class LabelledClip:
    """A folder with frames, and with their labels: masks, points, joints or boxes."""

    dataset: str
    folder: Path
    fps: int

    @property
    def source(self) -> str:
        """The video from which the clip was cut. JHMDB's names are `<video>_<action>_<tags>`."""
        return self.folder.name.rsplit(f"_{self.folder.parent.name}_", 1)[0]

    def read_frames(self) -> UInt8[np.ndarray, "T H W 3"]:
        return self._read_images("frames", cv2.IMREAD_COLOR_RGB)

    def read_masks(self) -> Bool[np.ndarray, "T H W"]:
        return self._read_images("persons", cv2.IMREAD_GRAYSCALE) > 0

    def read_joints(self) -> Float[np.ndarray, "T 12 2"]:
        """Read the limb joints in the order of METRO_14, px."""
        return np.load(self.folder / "joints.npy")

    def read_points(self) -> Float[np.ndarray, "T n 2"]:
        """Read the tracks of points on people, px. They are NaN where they are hidden."""
        return np.load(self.folder / "points.npy")

    def _read_images(self, kind: str, mode: int) -> np.ndarray:
        return np.array([cv2.imread(file, mode) for file in sorted((self.folder / kind).iterdir())])


def list_clips(half: str) -> list[LabelledClip]:
    """List the clips of the half "development" or "test", the slowest first."""
    clips = [LabelledClip("DAVIS", DATA / "DAVIS" / name, _DAVIS_HZ) for name in DAVIS[half]]
    clips += [LabelledClip("MOT15", DATA / "MOT15" / name, hz) for name, hz in MOT15[half].items()]
    clips += [LabelledClip(NOBODY, DATA / "nobody" / n, _DAVIS_HZ) for n in WITHOUT_PEOPLE]
    for folder in sorted(DATA.glob("JHMDB/*/*")):
        if (folder.parent.name >= _FIRST_TEST_ACTION) == (half == "test"):
            clips.append(LabelledClip("JHMDB", folder, _JHMDB_HZ))
    return clips


def list_tap_vid() -> list[LabelledClip]:
    return [LabelledClip("TAP-Vid", DATA / "TAP-Vid" / name, _DAVIS_HZ) for name in TAP_VID]


def list_parkour(half: str) -> list[Path]:
    """List the folders of the development half. The half "test" runs all, as they are few."""
    men = PARKOUR_MEN["development"] + PARKOUR_MEN["test"] * (half == "test")
    return [folder for man in men for folder in sorted(DATA.glob(f"Parkour/*_{man}"))]
