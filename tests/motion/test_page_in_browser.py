"""A page in Debian's Chromium: it needs nothing but itself, and follows slider and clicks."""

import os
import shutil
import subprocess

import numpy as np
import pytest
from page_content import EPE, GREYS, HEIGHT, WIDTH, N, make_page_content
from puppet import black_video, filmed, squats

from flowpose.geometry.skeletons import METRO_14
from flowpose.motion.comparison_page import write_comparison_page
from flowpose.motion.measures import measure_motion
from flowpose.motion.overlay import write_overlay
from flowpose.motion.page import write_motion_page
from flowpose.video.encoding import compute_slowdown
from flowpose.video.source import VideoSource

WRIST = METRO_14.index["l_wrist"]
AFTER = (0x00, 0x72, 0xB2)


def install_chromium():
    """As root, by apt-get."""
    commands = (
        ["apt-get", "update"],
        ["apt-get", "install", "--yes", "--no-install-recommends", "chromium"],
    )
    for command in commands:
        done = subprocess.run(
            command,
            env=os.environ | {"DEBIAN_FRONTEND": "noninteractive"},
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode:
            pytest.fail(f"chromium cannot be installed: {done.stderr[-500:]}")


@pytest.fixture(scope="module")
def browser():
    if "FLOWPOSE_BROWSER" not in os.environ:
        pytest.skip("left out, as it installs Chromium: make test-browser")
    from playwright.sync_api import sync_playwright

    if not shutil.which("chromium"):
        install_chromium()
    with sync_playwright() as playwright:
        # A sandbox of its own is not for root.
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium"), args=["--no-sandbox"]
        )
        yield browser
        browser.close()


@pytest.fixture
def opened(browser, tmp_path, provenance):
    """Opens the page of a pose and its truth; at the end, nothing may have gone wrong."""
    context = browser.new_context(viewport={"width": 1400, "height": 1000})
    context.set_default_timeout(60_000)
    context.set_offline(True)
    page = context.new_page()
    requests, errors = [], []
    page.on("request", lambda request: requests.append(request.url))
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.on(
        "console", lambda message: errors.append(message.text) if message.type == "error" else None
    )
    path = tmp_path / "page.html"

    def run(joints, true, **more):
        content = make_page_content(tmp_path, joints, true, provenance, **more)
        write_comparison_page(path, **content)
        page.goto(path.as_uri())
        page.wait_for_function("state.image !== null")
        return page, content

    yield run
    page.wait_for_timeout(100)
    assert errors == []
    assert [url for url in requests if not url.startswith("data:")] == [path.as_uri()]
    context.close()


def go_to_frame(page, frame):
    page.locator("#slider").fill(str(frame))
    page.wait_for_function(f"state.frame === {frame}")


def chart_values(page, panel):
    """The values above a chart."""
    return page.locator("#curves > div").nth(panel).locator("span").all_inner_texts()


def to_canvas(page, point):
    """Where px of the frames are on the canvas, which is wider than they are."""
    box = page.locator("#view2d").bounding_box()
    scale = box["height"] / HEIGHT
    return (np.add(point, 0.5) * scale + [(box["width"] - scale * WIDTH) / 2, 0]).tolist()


def pixel(page, point):
    read = "(at) => [...view2d.getContext('2d').getImageData(...at, 1, 1).data]"
    return page.evaluate(read, to_canvas(page, point))[:3]


def joints_in_3d_view(page):
    """The joints of the last pose on the canvas of the 3D view."""
    return np.array(page.evaluate("posesOn(view3d).at(-1).points"))


def test_the_slider_changes_the_skeletons_and_the_image(opened, walk):
    true = walk + [0.3, 0.1, 0.2]
    true[4, WRIST] = np.nan
    page, content = opened(walk, true)
    assert page.title() == 'walk <b>&"1"</b>'
    page.evaluate("state.yaw = state.pitch = 0")
    for frame in (0, 4):
        go_to_frame(page, frame)
        actual, expected = (
            points - points[0] for points in (joints_in_3d_view(page), walk[frame, :, :2])
        )
        np.testing.assert_allclose(actual / np.ptp(actual), expected / np.ptp(expected), atol=1e-6)
        assert (None in page.evaluate("posesOn(view3d)[0].points")) == (frame == 4)
        np.testing.assert_allclose(pixel(page, (2, 2)), [GREYS[frame]] * 3, atol=3)
        shin = content["scene"].joints_2d["after"][frame][:2].mean(0)
        np.testing.assert_allclose(pixel(page, shin), AFTER, atol=3)
    assert page.inner_text("#when") == "0.40 s, frame 20"
    page.locator("#curves canvas").first.click(position={"x": 40, "y": 50})
    page.wait_for_function("state.frame === 0")


def test_a_picked_joint_shows_its_curves(opened, walk):
    page, content = opened(walk, walk)
    go_to_frame(page, 3)
    x, y = to_canvas(page, content["scene"].joints_2d["after"][3, WRIST])
    page.click("#view2d", position={"x": x, "y": y})
    assert page.input_value("#joint") == str(WRIST) and chart_values(page, 4) == ["3.110", "1.555"]
    curve = "state.charts[4].lines[0].values.slice(0, -1)"
    np.testing.assert_allclose(page.evaluate(curve), EPE[:, WRIST])
    page.select_option("#joint", "14")
    np.testing.assert_allclose(page.evaluate(curve), EPE.mean(1))


def test_the_3d_view_picks_joints_and_rotates(opened, walk):
    page, _ = opened(walk, walk)
    before, box = joints_in_3d_view(page), page.locator("#view3d").bounding_box()
    x, y = before[WRIST] + [box["x"], box["y"]]
    for expected in (WRIST, 14):
        page.mouse.click(x, y)
        assert page.input_value("#joint") == str(expected)
    page.mouse.down()
    page.mouse.move(x + 10, y, steps=2)
    page.mouse.up()
    assert np.abs(joints_in_3d_view(page) - before).max() > 1 and page.input_value("#joint") == "14"


def test_without_a_truth_nothing_is_made_up(opened, walk):
    page, _ = opened(walk, np.full_like(walk, np.nan), missing=(2,))
    assert page.locator("#choices b").all_inner_texts() == ["before", "after 2 cycles"]
    agreement = ["Pose from flow (px)", "Pose from detections (px)"]
    titles = page.locator("#curves b").all_inner_texts()
    assert titles == [*agreement, "Acceleration (m/s²)", "Motion (px/frame)"]
    go_to_frame(page, 2)
    assert chart_values(page, 1) == ["–", "–"] and page.inner_text("#when").endswith("interpolated")
    assert not any(word in page.inner_text("body") for word in ("NaN", "undefined", "null"))


def test_a_box_hides_a_pose_and_the_button_plays(opened, walk):
    page, content = opened(walk, walk)
    for name in ("truth", "before", "after 2 cycles"):
        page.get_by_label(name).uncheck()
    shin = content["scene"].joints_2d["after"][0][:2].mean(0)
    np.testing.assert_allclose(pixel(page, shin), [GREYS[0]] * 3, atol=3)
    page.click("#play")
    # To the end, and from the start again.
    for frame in (N - 1, 1):
        page.wait_for_function(f"state.frame === {frame}")
    page.get_by_role("button", name="Pause").click()
    assert page.evaluate("state.timer") is None


@pytest.mark.parametrize(("width", "fps"), [(1400, 30), (360, 120)])
def test_the_page_of_the_motion_has_video_and_curves_at_the_same_time(
    browser, tmp_path, width, fps
):
    """Also on a phone, and in slow motion. The first squat is deepest after 1 s."""
    pose, overlay, path = filmed(*squats(2, fps)), tmp_path / "overlay.mp4", tmp_path / "page.html"
    write_overlay(overlay, VideoSource(black_video(tmp_path, pose)), pose, title="")
    write_motion_page(
        path, measure_motion(pose), overlay, title="<b>", slowdown=compute_slowdown(float(fps))
    )
    overlay.unlink()
    page, errors = browser.new_page(viewport={"width": width, "height": 800}, offline=True), []
    page.on("pageerror", lambda error: errors.append(error))
    page.goto(path.as_uri())
    page.wait_for_function("video.readyState >= 2")
    assert page.inner_text("h1") == "<b>" and page.inner_text("li").startswith("This covers 0.0 to")
    assert page.inner_text("li:nth-child(2)").startswith("2 repetitions")
    assert page.evaluate("document.documentElement.scrollWidth") <= width
    knee = page.locator("canvas").first
    knee.click(position={"x": 38 + (knee.bounding_box()["width"] - 52) / 4, "y": 50})
    page.wait_for_function(
        "Math.abs(parseFloat(document.querySelector('output').value) - 1) < 0.02"
    )
    assert page.evaluate("video.currentTime") == pytest.approx(fps / 30, rel=0.02)
    assert page.locator("#curves span").first.inner_text() == "90°"
    page.evaluate("video.play()")
    page.wait_for_function("parseFloat(document.querySelector('output').value) > 1.2")
    assert not errors
