"""The tags with which phones state the rate of a recording."""

import numpy as np
import pytest
from video_files import write_video

from flowpose.api.settings import parse_video
from flowpose.errors import InputError
from flowpose.frames.extract_frames import extract_frames

ANDROID = "com.android.capture.fps"
AT_30_HZ = np.arange(12) * 100 // 3
# The light dims, and the phone falls from 60 Hz to 20 Hz.
SLOWING = np.cumsum([0, 17, 16, 17, *[50] * 8])


def extract(folder, tags, times_ms=AT_30_HZ, fps=None):
    path = write_video(
        folder / "jump.mp4",
        np.zeros((12, 32, 32, 3), np.uint8),
        "libx264",
        times_ms=times_ms.tolist(),
        container={"movflags": "use_metadata_tags"},
        tags=tags,
    )
    return extract_frames(path, None, parse_video({"step": 1}, crop=None, cuts=[], fps=fps)).header


@pytest.mark.parametrize(("rate", "kind"), [(240, "slow"), (60, "slow"), (2, "lapse")])
def test_another_rate_is_refused_until_fps_says_which_is_meant(tmp_path, caplog, rate, kind):
    tags = {ANDROID: f"{rate}.000000"}
    with pytest.raises(InputError, match=rf"jump.mp4.*{kind}.*fps={rate};.*fps=30"):
        extract(tmp_path, tags)
    assert extract(tmp_path, tags, fps=30).time[-1] == pytest.approx(11 / 30)
    assert extract(tmp_path, tags, fps=rate).time[-1] == pytest.approx(11 / rate)
    assert not caplog.messages


@pytest.mark.parametrize(
    ("tags", "times_ms"),
    [
        ({ANDROID: "30.000000"}, AT_30_HZ),
        ({ANDROID: "60.000000"}, SLOWING),
        ({ANDROID: "240.000000"}, np.arange(12) * 25 // 6),
        ({ANDROID: "unknown"}, AT_30_HZ),
        ({"com.apple.quicktime.full-frame-rate-playback-intent": "0"}, AT_30_HZ),
    ],
)
def test_a_video_with_true_times_gets_no_warning(tmp_path, caplog, tags, times_ms):
    assert extract(tmp_path, tags, times_ms).time[-1] == pytest.approx(times_ms[-1] / 1000)
    assert not caplog.messages
