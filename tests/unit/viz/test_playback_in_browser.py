"""In Chromium and in Firefox, all views of a page show one frame while it plays, steps and ends."""

from dataclasses import replace

import numpy as np
import pytest
from puppet import changed, filmed, puppet
from video_files import write_raw_video

from flowpose.frames.video.source import VideoSource
from flowpose.viz.page import draw_page

# The frame's number in the picture, in the timeline and on the slider, the knee, and the 3D view.
READ_VIEWS = """() => {
    const { canvas } = panels[0];
    const scale = Math.min(canvas.width / 320, canvas.height / 240);
    const bits = [0, 1, 2, 3, 4, 5, 6, 7].map((bit) => {
        const [x, y] = [canvas.width / 2 + (40 * bit - 140) * scale, canvas.height / 2];
        return (canvas.getContext("2d").getImageData(x, y, 1, 1).data[0] > 128) << bit;
    });
    return {
        picture: bits.reduce((a, b) => a + b),
        named: +byId("frame").textContent.split(" ")[1],
        row: +byId("slider").value,
        knee: parseInt(document.querySelector("#curve span").textContent.split(" ")[1]),
        world: byId("world").toDataURL(),
    };
}"""


@pytest.fixture(params=["chromium", "firefox"])
def page(request):
    if request.param == "firefox":
        yield (page := request.getfixturevalue("firefox"))
        # A video that plays on would slow down all later tests.
        page.goto("about:blank")
        return
    page, errors = (
        request.getfixturevalue("browser").new_page(viewport={"width": 1000, "height": 700}),
        [],
    )
    page.on("pageerror", lambda error: errors.append(str(error)))
    yield page
    page.close()
    assert errors == []


def open_numbered(page, folder, fps, step):
    """Each picture has its number in binary. The knees bend by 1 degree a frame, from 10.46.

    Rounding these angles twice would make each of them a degree too large.
    """
    frames = np.arange(120)
    bits = frames[:, None] >> np.arange(320) // 40 & 1
    images = np.broadcast_to(np.uint8(255 * bits)[:, None, :, None], (120, 240, 320, 3))
    video = write_raw_video(folder / "numbers.mkv", images.copy(), fps=fps)
    frames = frames[6::step]
    person = filmed(puppet(0, np.outer(10.46 + frames, [1, 1])) + [0, 0, 4], frames / fps)
    info = replace(person.header.video, fps=fps, n_frames=120)
    person = changed(person, header=replace(person.header, index=frames, video=info))
    path = folder / "page.html"
    draw_page(path, folder / "a.mp4", {1: person}, person.header, VideoSource(video), title="")
    page.goto(path.as_uri())
    settle(page)
    show_only_the_picture(page)


def show_only_the_picture(page):
    page.click("#whole")
    page.click("#show-after")


def settle(page):
    """Wait until the picture of a seek has come."""
    page.wait_for_function("video.readyState >= 2 && !video.seeking")
    page.wait_for_timeout(100)


def read_frame(page):
    """Return the frame that the page names, after checking its picture and its angle."""
    settle(page)
    views = page.evaluate(READ_VIEWS)
    assert views["picture"] == views["named"] == views["knee"] - 10
    return views["named"]


@pytest.mark.parametrize(("fps", "step"), [(30, 1), (60, 3)])
def test_all_views_show_one_frame_after_a_click_or_a_pause(page, tmp_path, fps, step):
    open_numbered(page, tmp_path, fps, step)
    width, last = page.evaluate("angleCharts.at(-1).canvas.clientWidth"), 113 // step
    # A click between two frames goes to the nearer one.
    for row in 3.3, 10.7, 20.8:
        page.click("#curve canvas", position={"x": 38 + (width - 52) * row / last, "y": 50})
        assert read_frame(page) == 6 + step * round(row)
    for duration_ms in 110, 170, 230, 290:
        page.click("#play")
        page.wait_for_timeout(duration_ms)
        page.click("#play")
        frame, paused = read_frame(page), page.evaluate(READ_VIEWS)
        page.fill("#slider", str(last - paused["row"]))
        settle(page)
        assert page.evaluate(READ_VIEWS)["world"] != paused["world"]
        page.fill("#slider", str(paused["row"]))
        assert read_frame(page) == frame and page.evaluate(READ_VIEWS) == paused


def test_buttons_and_arrow_keys_step_through_each_frame_at_60_hz(page, tmp_path):
    open_numbered(page, tmp_path, 60, 1)
    page.fill("#slider", "0")
    page.click("#back")
    assert read_frame(page) == 6
    for frame in 7, 8, 9:
        page.click("#forward")
        assert read_frame(page) == frame
    for frame, focus in enumerate(["#summary", "#slider", "#angle"], 10):
        page.click(focus) if focus == "#summary" else page.focus(focus)
        page.keyboard.press("ArrowRight")
        assert read_frame(page) == frame
    page.evaluate("for (let n = 0; n < 4; n++) byId('back').click()")
    page.keyboard.press("ArrowLeft")
    assert read_frame(page) == 7 and page.inner_text("#seconds") == "0.12 s"


def test_the_first_picture_does_not_wait_for_the_video(page, tmp_path, monkeypatch):
    """`chromium --print-to-pdf` does not wait either."""
    monkeypatch.setattr("flowpose.viz.page._MAX_EMBEDDED_BYTES", 0)
    monkeypatch.setattr("flowpose.viz.page._choose_opening", lambda *_: 71)
    open_numbered(page, tmp_path, 60, 1)
    (tmp_path / "a.mp4").unlink()
    page.goto("about:blank")
    page.goto((tmp_path / "page.html").as_uri())
    show_only_the_picture(page)
    views = page.evaluate(READ_VIEWS)
    assert views["picture"] == views["named"] == 77


def test_the_last_frame_stays_and_only_the_playback_loops(page, tmp_path):
    open_numbered(page, tmp_path, 30, 1)
    page.fill("#slider", "113")
    assert read_frame(page) == 119
    for action in "step(1)", "step(1)", "byId('slider').oninput()":
        page.evaluate(action)
        page.wait_for_timeout(100)
        assert read_frame(page) == 119
    page.keyboard.press("ArrowLeft")
    page.wait_for_function("frame === 112")
    page.click("#play")
    page.wait_for_function("frame < 112 && !video.paused")
    page.click("#play")


def test_after_back_the_controls_say_what_the_page_does(page, tmp_path):
    open_numbered(page, tmp_path, 30, 1)
    page.select_option("#speed", "0.25")
    page.select_option("#angle", "Hip flexion")
    # With this listener, the browser loads the page anew.
    page.evaluate("addEventListener('unload', () => {})")
    (tmp_path / "other.html").write_text("another page")
    page.goto((tmp_path / "other.html").as_uri())
    page.go_back()
    settle(page)
    assert page.evaluate("[+byId('speed').value, video.playbackRate]") in ([1, 1], [0.25, 0.25])
    assert page.evaluate("angleCharts.at(-1).canvas.ariaLabel.startsWith(byId('angle').value)")
