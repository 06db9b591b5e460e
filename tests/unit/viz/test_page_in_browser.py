"""A page in Debian's Chromium: it needs nothing but itself, and follows the video and clicks."""

import re
from dataclasses import replace

import cv2
import numpy as np
import pytest
from page_content import EPE, GREY, TITLE, draw_results, write_results
from puppet import black_video, changed, filmed, puppet, squats
from video_files import write_video

from flowpose.frames.video.source import VideoSource
from flowpose.geometry.skeletons import METRO_14
from flowpose.people.scene import place_people
from flowpose.types.initial_estimate import TrackInfo
from flowpose.viz.page import draw_page

WRIST = METRO_14.index["l_wrist"]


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
        draw_results(tmp_path, write_results(tmp_path, joints, true, provenance, **more))
        page.goto(path.as_uri())
        page.wait_for_function("video.readyState >= 2")
        return page

    yield run
    page.wait_for_timeout(100)
    assert errors == []
    assert [url for url in requests if not url.startswith("data:")] == [path.as_uri()]
    context.close()


def click_on_frame(page, t):
    """Click on one of the six frames in the first chart of errors."""
    chart = page.locator("#errors canvas").first
    chart.click(position={"x": 38 + (chart.bounding_box()["width"] - 52) * t / 5, "y": 50})
    page.wait_for_function(f"byId('remark').textContent.startsWith('frame {2 * t} ')")


def is_hidden(page, selector):
    """Playwright also calls an element hidden if the page does not have it."""
    return page.locator(selector).count() == 1 and page.is_hidden(selector)


def chart_values(page, panel):
    """The values above a chart of errors."""
    return page.locator("#errors > div").nth(panel).locator("span").all_inner_texts()


def test_the_errors_follow_the_video_and_the_selected_joint(opened, walk):
    page = opened(walk, walk)
    assert page.title() == TITLE
    errors, angles = (page.locator(name).bounding_box() for name in ("#errors", "#curves"))
    assert errors["y"] < angles["y"]
    click_on_frame(page, 3)
    assert page.evaluate("video.currentTime") == pytest.approx(0.3, abs=0.01)
    assert re.fullmatch(r"frame 6 .*keypoints.*: legs", page.inner_text("#remark"))
    assert page.evaluate("errorCharts[0].marks") == [0.3]
    assert float(chart_values(page, 4)[0].split()[1]) == pytest.approx(EPE[3].mean())
    page.select_option("#joint", "left wrist")
    assert chart_values(page, 4) == ["before 3.110", "after 1.555"]
    curve = page.evaluate("errorCharts[4].lines[0].values.slice(0, -1)")
    np.testing.assert_allclose(curve, EPE[:, WRIST])


def test_each_skeleton_has_a_key_and_a_look_of_its_own(opened, walk):
    page = opened(walk, walk + [0.2, 0, 0])
    refined = [
        ["refined: right", "rgb(0, 114, 178) solid"],
        ["left", "rgb(230, 159, 0) solid"],
    ]
    initial = ["initial estimate", "rgb(204, 121, 167) dashed"]
    truth = ["ground truth", "rgb(0, 0, 0) solid"]

    def read_keys(view):
        return page.locator(f"{view} .key:visible").evaluate_all("""keys => keys.map((key) => {
            const { borderTopColor, borderTopStyle } = getComputedStyle(key, "::before");
            return [key.innerText, `${borderTopColor} ${borderTopStyle}`];
        })""")

    def count_dashes():
        picture = page.locator("#picture canvas").screenshot()
        image = cv2.imdecode(np.frombuffer(picture, np.uint8), 1)
        return cv2.connectedComponents(np.uint8(abs(image - [167, 121, 204]).max(2) < 25))[0] - 1

    # Only a skeleton that is drawn has a key, and paper has it too.
    assert read_keys("#picture") == [*refined, truth] and count_dashes() == 0
    page.check("#show-before")
    assert count_dashes() > 20
    page.uncheck("#show-after")
    assert read_keys("#picture") == [initial, truth]
    page.check("#show-after")
    page.emulate_media(media="print")
    assert read_keys("#picture") == [*refined, initial, truth]
    assert read_keys("#space") == [*refined, ["not visible", "rgb(153, 153, 153) solid"]]


def test_an_unrefined_pose_is_not_called_refined(opened, walk):
    page = opened(walk, walk, cycles=0)
    assert page.inner_text("#picture .key") == "initial: right"


def test_the_legend_has_the_span_of_a_flow_and_the_last_frame_has_none(opened, walk):
    """Every second frame is processed, and the flows of the pair 4 are 5 px long."""
    page = opened(walk, walk)
    page.check("#whole")
    page.click("#views-help summary")
    assert re.search(r"motion of 5\.\d+ px in 2 frames\.", page.inner_text("#wheel"))
    assert page.inner_text("#views figure:last-child") == "flow_1 (of every 2nd frame)"
    read = """panels.slice(1).map(({canvas}) => [...canvas.getContext("2d")
        .getImageData(canvas.width / 2, canvas.height / 2, 1, 1).data])"""
    slide_to(page, 4)
    assert np.ptp(np.array(page.evaluate(read))[:, :3], axis=1).min() > 200
    slide_to(page, 5)
    np.testing.assert_allclose(np.array(page.evaluate(read))[:, :3], 200, atol=5)


@pytest.mark.release
def test_the_curve_names_its_ground_truth_and_its_error(opened, walk):
    true = walk[::-1].copy()
    true[2] = np.nan
    page = opened(walk, true)
    assert not is_hidden(page, "#truth-help")
    curves = page.evaluate("angleCharts.at(-1).lines.map(({values}) => values)")
    truth, result = np.array(curves, float).reshape(2, 2, -1).swapaxes(0, 1)
    shown = list(map(int, re.findall(r"mean error (\d+)°", page.inner_text("#curve"))))
    assert shown == pytest.approx(np.nanmean(abs(truth - result), 1), abs=0.6) and min(shown) > 0


def test_without_a_truth_nothing_is_made_up(opened, walk):
    page = opened(walk, np.full_like(walk, np.nan), missing=(2,))
    titles = page.locator("#errors b").all_inner_texts()
    assert titles == [
        "Flow–pose consistency (px)",
        "Reprojection error (px)",
        "Acceleration (m/s²)",
    ]
    click_on_frame(page, 2)
    assert chart_values(page, 1) == ["before –", "after –"]
    assert "estimate" in page.inner_text("#remark")
    assert not any(word in page.inner_text("body") for word in ("NaN", "undefined", "null"))


@pytest.mark.parametrize(("width", "fps"), [(1400, 30), (360, 120)])
def test_the_page_has_video_and_curves_at_the_same_time(browser, tmp_path, width, fps):
    """Also on a phone, and in slow motion. The first squat is deepest after 1 s."""
    pose, overlay, path = filmed(*squats(2, fps)), tmp_path / "overlay.mp4", tmp_path / "page.html"
    video = VideoSource(black_video(tmp_path, pose))
    draw_page(path, overlay, {1: pose}, pose.header, video, title="<b>")
    overlay.unlink()
    page, errors = browser.new_page(viewport={"width": width, "height": 800}, offline=True), []
    page.on("pageerror", lambda error: errors.append(error))
    page.goto(path.as_uri())
    page.wait_for_function("video.readyState >= 2")
    # The page opens while the knees bend or straighten.
    page.wait_for_function("/ [2-7]\\d°/.test(document.querySelector('#curves span').textContent)")
    assert page.inner_text("h1") == "<b>"
    assert not re.search(r"\bcertain", page.text_content("html"))
    assert re.search(r"\b0\.0\b.*\b4\.0 s", page.inner_text("#summary"))
    assert is_hidden(page, "#evaluation") and is_hidden(page, "#key-truth")
    assert is_hidden(page, "#zoom")
    assert page.evaluate("document.documentElement.scrollWidth") <= width
    knee = page.locator("#curves canvas").first
    knee.click(position={"x": 38 + (knee.bounding_box()["width"] - 52) / 4, "y": 50})
    page.wait_for_function(
        "Math.abs(parseFloat(document.querySelector('output').value) - 1) < 0.02"
    )
    assert page.evaluate("video.currentTime") == pytest.approx(fps / 30, rel=0.02)
    assert page.locator("#curves span").first.inner_text() == "right 90°"
    page.evaluate("video.play()")
    page.wait_for_function("parseFloat(document.querySelector('output').value) > 1.2")
    # A video that plays on would slow down all later tests.
    page.close()
    assert not errors


@pytest.mark.release
def test_an_uncertain_angle_has_a_pale_line_and_a_question_mark(browser, tmp_path):
    """The ankles are hidden in the first of two squats."""
    joints, time = squats(2)
    confidence = np.ones(joints.shape[:2])
    confidence[:60, [0, 5]] = 0.1
    pose, path = filmed(joints, time, confidence), tmp_path / "page.html"
    draw_page(
        path,
        tmp_path / "a.mp4",
        {1: pose},
        pose.header,
        VideoSource(black_video(tmp_path, pose)),
        title="",
    )
    page = browser.new_page(offline=True)
    page.goto(path.as_uri())
    page.wait_for_function("document.querySelector('#curves span').textContent.endsWith('°?')")
    uncertain, unmarked = page.evaluate("""() => [0.25, 0.75].map((share) => {
        const { canvas } = angleCharts[0];
        const x = 38 + share * (canvas.width - 52);
        const { data } = canvas.getContext("2d").getImageData(x, 0, 1, canvas.height);
        // The highest opacity of a coloured pixel.
        const isColoured = (i) => i % 4 === 3 && Math.abs(data[i - 1] - data[i - 3]) > 80;
        return Math.max(...data.filter((_, i) => isColoured(i)));
    })""")
    assert 50 < uncertain < 220 < unmarked


@pytest.mark.release
@pytest.mark.parametrize("size", [(1366, 700), (360, 640)])
@pytest.mark.parametrize("shape", [(640, 360), (360, 640)])
def test_the_chosen_curve_is_on_the_first_screen_with_its_range(browser, tmp_path, size, shape):
    """The ankles are hidden in the deep part of the squat."""
    joints, time = squats(1)
    confidence = np.ones(joints.shape[:2])
    confidence[15:46, [0, 5]] = 0.1
    pose, path = filmed(joints, time, confidence), tmp_path / "page.html"
    header = replace(pose.header, video=replace(pose.header.video, size=shape))
    images = np.zeros((len(time), *shape[::-1], 3), np.uint8)
    video = VideoSource(write_video(tmp_path / "black.mkv", images, "ffv1", fps=30))
    draw_page(path, tmp_path / "a.mp4", {1: pose}, header, video, title="a", warnings=["long"] * 20)
    page = browser.new_page(viewport=dict(zip(("width", "height"), size, strict=True)))
    page.goto(path.as_uri())
    for name in "#views canvas", "#curve canvas":
        box = page.locator(name).first.bounding_box()
        assert box["y"] + box["height"] <= size[1] and box["x"] + box["width"] <= size[0]
    assert box["width"] >= 330 and box["height"] >= size[1] / 4
    page.wait_for_function("video.readyState >= 2")
    slide_to(page, 0)
    label = page.locator("#curve span").first
    *angles, most_unmarked = map(int, re.findall(r"(-?\d+)°", label.inner_text()))
    assert label.inner_text().startswith("right ") and angles == [0, 0, 90, 0]
    assert 10 <= most_unmarked < 90
    page.select_option("#angle", "Elbow flexion")
    assert "Elbow flexion" in page.get_attribute("#curve canvas", "aria-label")


def slide_to(page, frame):
    page.fill("#slider", str(frame))
    page.wait_for_function("!video.seeking")
    page.wait_for_timeout(200)


@pytest.mark.release
def test_the_flows_follow_the_timeline(opened, walk):
    """The last flow is 0 in pair 1, and goes to the left in the others."""
    page = opened(walk, walk)
    page.check("#whole")
    # This is the pixel (80, 170) of each panel. A panel is in the middle of its canvas.
    read = """panels.map(({canvas}) => {
        const scale = Math.min(canvas.width / 320, canvas.height / 240);
        const [x, y] = [canvas.width / 2 - 80 * scale, canvas.height / 2 + 50 * scale];
        return canvas.getContext("2d").getImageData(x, y, 1, 1).data[0];
    })"""
    for frame, red in ((1, 255), (2, 0)):
        slide_to(page, frame)
        assert page.evaluate(read) == pytest.approx([GREY, 255, red], abs=25)


def locate_white(page):
    """The centre and the height of the white pixels in the video, as fractions of its canvas."""
    picture = page.locator("#picture canvas").screenshot()
    # The edge of a screenshot can have a line of the white page.
    red = cv2.imdecode(np.frombuffer(picture, np.uint8), 1)[2:-2, 2:-2, 2]
    y, x = np.nonzero(red > 248)
    return x.mean() / red.shape[1], np.ptp(y) / len(red)


def test_the_video_and_the_peaks_are_those_of_the_chosen_person(browser, tmp_path):
    """Person 2 comes in frame 30, and bends the knees to 60 and 80 degrees while moving right.

    In the video, person 2 is a white bar with a third of the picture's height.
    """
    time = np.arange(150) / 30
    knee = np.repeat([60, 80], 60) * np.sin(np.pi * time[:120] / 2) ** 2
    path_m = np.outer(time[:120] / 2 - 1, [1, 0, 0])[:, None] + [0, 0, 4]
    first = filmed(puppet(np.zeros((150, 2)), 0) + [-2, 0, 4], time)
    second = filmed(puppet(0, np.outer(knee, [1, 1])) + path_m, time[:120])
    people = {1: first, 2: changed(second, header=first.header.select(range(30, 150)))}
    images = np.zeros((150, 240, 320, 3), np.uint8)
    for image, x in zip(images[30:], second.joints_2d[:, 2, 0].astype(int), strict=True):
        image[85:165, x - 4 : x + 4] = 255
    path, video = tmp_path / "a.html", write_video(tmp_path / "bar.mkv", images, "ffv1", fps=30)
    draw_page(path, tmp_path / "a.mp4", people, first.header, VideoSource(video), title="")
    page = browser.new_page(offline=True)
    page.goto(path.as_uri())
    page.wait_for_function("video.readyState >= 2")
    rows = page.locator("#peaks tbody tr")
    assert rows.first.inner_text().split("\t") == ["right", "0", "0", "0", "–", "–"]
    page.select_option("#person", "2")
    assert rows.last.inner_text().split("\t") == ["left", "2", "2", "0", "70° ± 14°", "70°"]
    assert page.evaluate("angleCharts.at(-1).lines[0].peaks.map(({row}) => row)") == [60, 120]

    page.uncheck("#show-after")
    for frame in 45, 135:
        slide_to(page, frame)
        x, height = locate_white(page)
        assert x == pytest.approx(0.5, abs=0.1) and 0.65 < height < 0.95
    page.check("#whole")
    x, height = locate_white(page)
    assert x > 0.55 and height < 0.35

    assert "too low" in page.inner_text("#peaks") and "Click or drag" not in page.inner_text("body")
    page.click("#curve-help summary")
    assert "Click or drag" in page.inner_text("body")


def count_people(page):
    """Count the separate groups of coloured columns in the 3D view."""
    image = cv2.imdecode(np.frombuffer(page.locator("#world").screenshot(), np.uint8), 1)
    columns = np.flatnonzero((np.ptp(image, axis=2) > 60).any(0))
    return 1 + int((np.diff(columns) > 20).sum())


@pytest.mark.release
@pytest.mark.parametrize("width", [1400, 360])
def test_the_3d_view_has_everybody_and_can_be_turned(browser, tmp_path, width):
    """The second person stands 2 m beside the first, from frame 30 on."""
    joints, time = squats(2)
    first, second = filmed(joints - [1, 0, 0], time), filmed(joints[30:] + [1, 0, 0], time[:-30])
    later = replace(first.header, index=first.header.index[30:], time=time[30:])
    people = place_people({1: first, 2: changed(second, header=later)})
    path, video = tmp_path / "a.html", VideoSource(black_video(tmp_path, first))
    draw_page(path, tmp_path / "a.mp4", people, first.header, video, title="")
    page = browser.new_page(viewport={"width": width, "height": 900}, offline=True)
    page.goto(path.as_uri())
    page.wait_for_function("video.readyState >= 2")
    page.select_option("#person", "2")
    assert count_people(page) == 1
    assert re.fullmatch(r"right [^\d°]+", page.locator("#curves span").first.inner_text())
    slide_to(page, 90)
    assert count_people(page) == 2
    assert page.locator("#curves span").first.inner_text() == "right 90°"
    assert page.evaluate("document.documentElement.scrollWidth") <= width

    # After a quarter turn, one is behind the other.
    box = page.locator("#world").bounding_box()
    page.mouse.move(box["x"] + 10, box["y"] + 50)
    page.mouse.down()
    page.mouse.move(box["x"] + 167, box["y"] + 50)
    assert count_people(page) == 1


@pytest.mark.release
def test_an_unsure_person_has_a_dashed_skeleton_and_a_question_mark(browser, tmp_path):
    pose, path, parts = filmed(*squats(1)), tmp_path / "page.html", []
    video, page = VideoSource(black_video(tmp_path, pose)), browser.new_page(offline=True)
    for doubt in "", "it is dim":
        people = {1: changed(pose, track=TrackInfo(1, doubt=doubt))}
        draw_page(path, tmp_path / "a.mp4", people, pose.header, video, title="")
        page.goto(path.as_uri())
        page.wait_for_function("video.readyState >= 2")
        slide_to(page, 1)
        picture = page.locator("#views canvas").first.screenshot()
        blue, _, red = cv2.imdecode(np.frombuffer(picture, np.uint8), 1).astype(int).T
        parts.append(cv2.connectedComponents(np.uint8(blue - red > 40))[0])
    assert parts[1] > parts[0] + 10
    assert "1?" in page.text_content("#person") and "it is dim" in page.inner_text("#about")


@pytest.mark.release
def test_a_page_without_people_explains_neither_the_3d_view_nor_the_curves(browser, tmp_path):
    pose, path = filmed(*squats(1)), tmp_path / "page.html"
    video = VideoSource(black_video(tmp_path, pose))
    draw_page(path, tmp_path / "a.mp4", {}, pose.header, video, title="empty")
    page = browser.new_page(offline=True)
    page.goto(path.as_uri())
    page.click("#views-help summary")
    text = page.inner_text("body")
    assert "flowpose" in text and "3D" not in text and "peaks" not in text
    assert is_hidden(page, "#space-help") and is_hidden(page, "#curve-help")


@pytest.mark.release
def test_the_angles_and_the_links_follow_the_shots_until_somebody_is_picked(browser, tmp_path):
    """Person 2 is in the first of three shots, and person 1 in the second."""
    joints, time = squats(2)
    whole, path = filmed(joints, time), tmp_path / "a.html"
    header = whole.header.with_cuts([40, 80])
    poses = {
        n: changed(filmed(joints[rows], time[:40]), header=header.select(rows))
        for n, rows in {1: range(40, 80), 2: range(40)}.items()
    }
    links = ["shots.csv", "people/1/pose.bvh", "people/2/pose.bvh"]
    video = VideoSource(black_video(tmp_path, whole))
    draw_page(path, tmp_path / "a.mp4", poses, header, video, title="", links=links)
    page = browser.new_page(offline=True)
    page.goto(path.as_uri())
    page.wait_for_function("video.readyState >= 2")
    for t, number in (39, 2), (40, 1):
        slide_to(page, t)
        assert page.get_attribute("#own-links a", "href") == links[number]
        assert "not seen" not in page.inner_text("#curves") and count_people(page) == 1
    page.click("#curve-help summary")
    text = page.inner_text("body")
    assert "3 shots" in text and page.inner_text("#links a") == "shots.csv"
    assert (
        "truth" not in text and is_hidden(page, "#truth-help") and is_hidden(page, "#before-help")
    )
    slide_to(page, 90)
    assert "Nobody" in page.inner_text("#about") and is_hidden(page, "#curve-help")
    assert is_hidden(page, "#peaks")
    page.click("#tracks", position={"x": 30, "y": 22})
    slide_to(page, 60)
    assert "person 2" in page.inner_text("#about") and "not seen" in page.inner_text("#curves")
    page.select_option("#speed", "0.25")
    assert page.evaluate("video.playbackRate") == 0.25
