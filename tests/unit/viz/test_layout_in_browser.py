"""One page of a long shot, on a phone, in a narrow window, on paper, and without scripts."""

import cv2
import numpy as np
import pytest
from page_content import draw_results, write_results
from puppet import SIZE, black_video, changed, filmed, puppet

from flowpose.frames.video.source import VideoSource
from flowpose.viz.flow_panels import FlowPanels
from flowpose.viz.page import draw_page
from flowpose.viz.palette import SIDE_COLOURS, to_rgb

N_SQUATS, FPS = 12, 5
LAST = 2 * N_SQUATS * FPS
# The number of the dots at the top of a chart.
COUNT_PEAKS = """(canvas) => {
    const y = 6 + 0.12 * (canvas.clientHeight - 26);
    const row = Math.round((y * canvas.height) / canvas.clientHeight);
    const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, row);
    const isColoured = (x) => Array.from({ length: row }, (_, y) => 4 * (y * canvas.width + x))
        .some((i) => data[i + 3] > 100 && Math.abs(data[i] - data[i + 2]) > 80);
    return Array.from({ length: canvas.width }, (_, x) => isColoured(x))
        .filter((is, x, all) => is && !all[x - 1]).length;
}"""
# The least room between the texts of two cells, and between the table and the edge of its column.
MEASURE_TABLE = """() => {
    const box = (cell, range = new Range()) =>
        (range.selectNodeContents(cell), range.getBoundingClientRect());
    const table = document.querySelector("#peaks table");
    const gaps = [...table.rows].flatMap(({ cells }) =>
        [...cells].slice(2).map((cell, n) => box(cell).left - box(cells[n + 1]).right));
    const room = byId("chosen").getBoundingClientRect().right - table.getBoundingClientRect().right;
    return [Math.min(...gaps), room, document.documentElement.scrollWidth];
}"""


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    """Twelve deep squats in 24 s. A cut comes before the last one."""
    folder, time = tmp_path_factory.mktemp("long"), np.arange(LAST + 1) / FPS
    deep = np.outer(np.sin(np.pi * time / 2) ** 2, [1, 1])
    person = filmed(puppet(65 * deep, 120 * deep, 25 * deep), time)
    person = changed(person, header=person.header.with_cuts([LAST - 2 * FPS]))
    flows = FlowPanels(person.header, {"flow": np.zeros((LAST // 40, *SIZE[::-1], 2), "f4")}, 40)
    video, page = VideoSource(black_video(folder, person)), folder / "page.html"
    draw_page(page, folder / "a.mp4", {1: person}, person.header, video, title="", flows=flows)
    return page.as_uri()


@pytest.fixture(scope="module")
def phone(browser, address):
    """The tests share this page, because opening one takes longer than they do."""
    page = browser.new_page(viewport={"width": 360, "height": 640}, has_touch=True)
    errors = []
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.goto(address)
    page.wait_for_function("video.readyState >= 2")
    yield page
    page.close()
    assert errors == []


@pytest.fixture
def page(phone):
    phone.set_viewport_size({"width": 360, "height": 640})
    phone.evaluate("scrollTo(0, 0), byId('zoom').checked = false")
    go_to(phone, 7)
    return phone


def go_to(page, frame):
    page.fill("#slider", str(frame))
    page.wait_for_function(f"!video.seeking && frame === {frame}")


def test_the_curve_has_all_peaks_of_the_table_and_a_printout_is_never_zoomed(page):
    curve = page.locator("#curve canvas")
    assert page.locator("#peaks td:nth-child(3)").all_inner_texts() == [str(N_SQUATS)] * 2
    assert curve.evaluate(COUNT_PEAKS) == N_SQUATS
    page.check("#zoom")
    assert curve.evaluate(COUNT_PEAKS) == 10 and page.evaluate("[start, span]") == [0, 20]
    go_to(page, LAST - 1)
    assert page.evaluate("[start, span]") == [4, 20]
    page.evaluate(f"""() => matchMedia("print").addEventListener("change", ({{ matches }}) => {{
        const knees = ["#curve", "#curves"].map((id) => document.querySelector(id + " canvas"));
        if (matches) window.printed = knees.map({COUNT_PEAKS});
    }})""")
    page.pdf(page_ranges="1")
    assert page.evaluate("printed") == [N_SQUATS] * 2


def test_a_finger_scrolls_over_a_curve_and_seeks_only_sideways_or_by_a_tap(page):
    touch = page.context.new_cdp_session(page)

    def swipe(*steps):
        """Move a finger from the middle of the plot, and return the frame that is then sought."""
        box = page.locator("#curve canvas").bounding_box()
        x, y = box["x"] + 38 + (box["width"] - 52) / 2, box["y"] + 60
        for n, (right, down) in enumerate([(0, 0), *steps]):
            point = {"x": x + right, "y": y + down}
            kind = "touchMove" if n else "touchStart"
            touch.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": [point]})
        touch.send("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": []})
        return page.evaluate("frameOfVideoAt(video.currentTime)")

    # The tap comes first, because a tap after a swipe may only stop its momentum.
    curve = page.locator("#curve canvas")
    curve.tap(position={"x": 38 + (curve.bounding_box()["width"] - 52) / 4, "y": 60})
    page.wait_for_function(f"frame === {LAST // 4}")
    assert swipe((30, 3), (300, 5)) == LAST
    go_to(page, 7)
    assert swipe((2, -5), (4, -20), (14, -60), (14, -90)) == 7
    page.wait_for_function("scrollY > 30")


def test_the_table_of_peaks_fits_at_every_width(page):
    widest = ["right", "112?", "112", "112", "120°? ± 14°", "120°?"]
    for cell, text in zip(page.locator("#peaks tr:last-child td").all(), widest, strict=True):
        cell.evaluate("(cell, text) => cell.textContent = text", text)
    for width in 320, 800, 850, 930, 1200:
        page.set_viewport_size({"width": width, "height": 640})
        gap, room, page_width = page.evaluate(MEASURE_TABLE)
        assert gap >= 5 and room > -0.5 and page_width <= width, width
    page.evaluate("addAngleCharts(charted)")


def test_the_title_of_the_flow_says_that_it_is_a_preview(page):
    assert page.inner_text("#views figure:last-child") == "flow (preview of every 40th frame)"


def test_without_scripts_the_page_has_its_poster_and_a_sentence(browser, address, page):
    assert "JavaScript" not in page.inner_text("body") and page.is_hidden("#poster")
    with browser.new_context(java_script_enabled=False, viewport=page.viewport_size) as context:
        plain = context.new_page()
        plain.goto(address)
        assert "JavaScript" in plain.inner_text("body") and plain.is_hidden("#play")
        assert 200 < plain.locator("#poster").bounding_box()["width"] <= 360


MEASURE_CHARTS = """() => [...document.querySelectorAll("section canvas")]
    .map((canvas) => canvas.getBoundingClientRect().top + scrollY)"""


def test_no_chart_moves_from_one_frame_to_another(browser, tmp_path, provenance, walk):
    """The values have one to three digits, are uncertain or missing, and a frame has a remark."""
    true = walk.copy()
    true[4] = np.nan
    path = draw_results(tmp_path, write_results(tmp_path, walk, true, provenance, missing=(2,)))
    page = browser.new_page()
    page.goto(path.as_uri())
    page.wait_for_function("video.readyState >= 2")
    for width in 320, 360, 700, 800, 850, 900, 960, 1024, 1100:
        page.set_viewport_size({"width": width, "height": 768})
        layouts = set()
        for frame in range(6):
            go_to(page, frame)
            layouts.add(tuple(page.evaluate(MEASURE_CHARTS)))
        assert len(layouts) == 1, width
    page.close()


@pytest.mark.parametrize("left_deg", [120, 140])
def test_the_peaks_of_both_sides_show_in_a_long_shot(browser, tmp_path, left_deg):
    """In 90 squats, the left curve fills the chart up to the right one's peaks, or beyond them."""
    time = np.arange(900) / FPS
    knees = np.outer(np.sin(np.pi * time / 2) ** 2, [120, left_deg])
    person, path = filmed(puppet(knees / 2, knees), time), tmp_path / "page.html"
    video = VideoSource(black_video(tmp_path, person))
    draw_page(path, tmp_path / "a.mp4", {1: person}, person.header, video, title="")
    page = browser.new_page(viewport={"width": 1024, "height": 768})
    page.goto(path.as_uri())
    image = cv2.imdecode(np.frombuffer(page.locator("#curve canvas").screenshot(), np.uint8), 1)
    page.close()
    for colour in SIDE_COLOURS["right"], SIDE_COLOURS["left"]:
        has_colour = abs(image[: len(image) // 4, :, ::-1] - np.array(to_rgb(colour))).max(2) < 30
        assert has_colour.any(0).sum() > 180, colour
