"""The frame at which the page opens."""

import numpy as np
import pytest
from page_content import read_data
from puppet import black_video, changed, filmed, puppet

from flowpose.frames.video.source import VideoSource
from flowpose.viz.page import draw_page


@pytest.mark.slow
def test_the_page_opens_while_the_main_person_moves_and_not_at_a_glitch(tmp_path):
    """Person 1 comes in frame 20, has a glitch in frame 30, and walks from frame 50 to 60."""
    time, still = np.arange(80) / 30, puppet(np.zeros((80, 2)), 0) + [0, 0, 4]
    joints = still[20:].copy()
    joints[..., 0] += np.interp(range(20, 80), [50, 60], [0, 0.3])[:, None]
    joints[10, :, 0] += 0.5
    other = filmed(still, time)
    main = changed(filmed(joints, time[:60]), header=other.header.select(range(20, 80)))
    page, video = tmp_path / "page.html", VideoSource(black_video(tmp_path, other))
    draw_page(page, tmp_path / "page.mp4", {1: main, 2: other}, other.header, video, title="")
    assert 50 <= read_data(page)["opening"] < 60
