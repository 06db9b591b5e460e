"""The video from which the pictures of the README are made."""

from pathlib import Path

from flowpose.io.storage.download import fetch
from tools import ROOT

# A man runs on a treadmill; 720 x 1280 px at 30 Hz. Its repository has the MIT licence.
_URL = (
    "https://raw.githubusercontent.com/zzzhushi/running-gait-analysis/"
    "4823029633fb26126a2ecebb12c0ce067ac24ddb/tests/data/male_side.mp4"
)
_SHA256 = "84f2de8ccfc8ddaad7be42ad6c46c68226d3f6b0a13a986d57528e451afc0ce2"


def fetch_treadmill() -> Path:
    """Download the video unless it is there, and return its path."""
    (video,) = fetch(ROOT / "resources/downloads/treadmill", url=_URL, sha256=_SHA256)
    return video
