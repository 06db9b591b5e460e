"""What a reader takes from a page is right: its frame, its marks, its printout and its links."""

import re
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import cv2
import numpy as np
import pytest
from puppet import black_video, changed, filmed, squats

from flowpose.frames.video.source import VideoSource
from flowpose.geometry.skeletons import WITH_FEET
from flowpose.people.scene import place_people
from flowpose.viz.page import draw_page

# A busy browser can report the video's first picture before it reports the video's metadata.
EARLY_PICTURE = """
const request = HTMLVideoElement.prototype.requestVideoFrameCallback;
HTMLVideoElement.prototype.requestVideoFrameCallback = (callback) => {
    HTMLVideoElement.prototype.requestVideoFrameCallback = request;
    queueMicrotask(() => callback(0, { mediaTime: 0 }));
};"""


@pytest.fixture
def opened(browser, tmp_path):
    """Writes the page of some people, and opens it. Its script must not fail."""
    page, errors = browser.new_page(viewport={"width": 1000, "height": 700}), []
    page.on("pageerror", lambda error: errors.append(str(error)))

    def run(people, header=None, video=None, **more):
        path, video = tmp_path / "page.html", VideoSource(video or black_video(tmp_path, people[1]))
        header = header or people[1].header
        draw_page(path, tmp_path / "my clip.mp4", people, header, video, title="", **more)
        page.goto(path.as_uri())
        settle(page)
        return page

    yield run
    page.close()
    assert errors == []


def settle(page):
    """Wait until the picture of a seek has come."""
    page.wait_for_function("video.readyState >= 2 && !video.seeking")
    page.wait_for_timeout(100)


def film_with_hidden_ankle():
    """The left ankle is hidden in the first of two squats."""
    joints, time = squats(2)
    confidence = np.ones(joints.shape[:2])
    confidence[:60, WITH_FEET.index["l_ankle"]] = 0.1
    return filmed(joints, time, confidence)


def test_a_count_is_marked_if_the_limb_was_hidden(opened):
    page = opened({1: film_with_hidden_ankle()})
    assert page.locator("#peaks td:nth-child(2)").all_inner_texts() == ["2", "1?"]
    assert page.is_visible("#count-help")
    page.select_option("#angle", "Hip flexion")
    assert page.locator("#peaks td:nth-child(2)").all_inner_texts() == ["2", "2"]
    assert page.is_hidden("#count-help")


def test_a_printout_keeps_proportions_keys_titles_and_explanations(opened):
    page = opened({1: film_with_hidden_ankle()}, warnings=["a doubt"])
    # Printing blocks the page, so it is inspected from within.
    page.evaluate("""() => matchMedia("print").addEventListener("change", ({ matches }) => {
        if (!matches) return;
        const style = (selector, pseudo) =>
            getComputedStyle(document.querySelector(selector), pseudo);
        window.printed = {
            text: document.body.innerText,
            sizes: [...document.querySelectorAll("main canvas")].filter((item) => item.clientWidth)
                .map((item) => [item.width, item.height, item.clientWidth, item.clientHeight]),
            keys: ["first", "last"].map((end) => style(`#peaks tr:${end}-child td`, "::before"))
                .map((key) => [key.borderTopWidth, key.borderTopColor]),
            breaks: style("#curves > div").breakInside,
        };
    })""")
    page.pdf(format="A4")
    printed = page.evaluate("printed")
    sizes = np.array(printed["sizes"])
    assert len(sizes) > 5 and (sizes[:, :2] == 3 * sizes[:, 2:]).all()
    assert printed["keys"] == [["5px", "rgb(0, 114, 178)"], ["5px", "rgb(230, 159, 0)"]]
    assert printed["breaks"] == "avoid" and "Play" not in printed["text"]
    for text in "a doubt", "the angle is uncertain: a joint", "Trunk lean forward", "frame ":
        assert text in printed["text"]
    assert page.locator("details[open]").count() == 0


def test_a_page_says_that_its_video_is_missing_and_still_steps(opened, tmp_path, monkeypatch):
    monkeypatch.setattr("flowpose.viz.page._MAX_EMBEDDED_BYTES", 0)
    page = opened({1: filmed(*squats(1))})
    assert page.is_hidden("#no-video")
    (tmp_path / "my clip.mp4").unlink()
    page.reload()
    page.wait_for_selector("#no-video")
    assert "my clip.mp4" in page.inner_text("#no-video") and page.is_disabled("#play")
    page.fill("#slider", "29")
    page.click("#forward")
    assert page.inner_text("#frame") == "frame 30"
    assert page.locator("#curves span").first.inner_text() == "right 90°"


def test_the_links_download_and_no_text_has_an_absolute_path(opened, tmp_path):
    (folder := tmp_path / "Ann Lee" / "my videos").mkdir(parents=True)
    (tmp_path / "pose.coco.json").write_text("{}")
    texts = {
        f"{folder}/a b.mp4: 3 m/s (see '{folder}/c.csv')": "a b.mp4: 3 m/s (see 'c.csv')",
        r"C:\Users\ann\a.mp4 and /gone/b.mp4 differ": "a.mp4 and b.mp4 differ",
        "<b> / people/1 https://a.org/b": "<b> / people/1 https://a.org/b",
    }
    more = {"warnings": list(texts), "method": f"{folder}/net.pt", "links": ["pose.coco.json"]}
    page = opened({1: filmed(*squats(1))}, **more)
    assert page.locator("#warnings li").all_text_contents() == list(texts.values())
    assert tmp_path.name not in page.content() and "folder" in page.inner_text("#links")

    # From disk, Chromium shows a text file whatever the link says. The page must stay open.
    with page.expect_popup():
        page.click("#links a")
    handler = partial(SimpleHTTPRequestHandler, directory=tmp_path)
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        page.goto(f"http://127.0.0.1:{server.server_port}/page.html")
        with page.expect_download() as download:
            page.click("#links a")
        assert download.value.path().read_text() == "{}"
        server.shutdown()


def locate_mark(page, selector):
    """Return the side of a view, -1 or 1, with the strongest colour and with the solid triangle."""
    image = cv2.imdecode(np.frombuffer(page.locator(selector).screenshot(), np.uint8), 1)
    colour = np.ptp(image, axis=2)
    # Limbs and digits are too thin to hold this box.
    solid = cv2.erode(np.uint8(colour > 140), np.ones((4, 9)))
    places = colour[len(colour) // 2 :].max(0).argmax(), np.nonzero(solid)[1][0]
    return [np.sign(x - colour.shape[1] / 2) for x in places]


def test_the_chosen_person_is_marked_and_has_a_table_only_in_their_shot(opened):
    """In the first of two shots, person 1 is on the left, and person 2 on the right."""
    joints, time = squats(2)
    whole = filmed(joints, time)
    header = whole.header.with_cuts([60])
    first = changed(filmed(joints - [0.8, 0, 0], time), header=header)
    second = changed(filmed(joints[:60] + [0.8, 0, 0], time[:60]), header=header.select(range(60)))
    page = opened(place_people({1: first, 2: second}))
    page.check("#whole")
    page.fill("#slider", "5")
    settle(page)
    for number, side in ("1", -1), ("2", 1):
        page.select_option("#person", number)
        assert locate_mark(page, "#picture canvas") == locate_mark(page, "#world") == [side, side]
        assert page.is_visible("#peaks")
    page.fill("#slider", "90")
    settle(page)
    assert page.is_hidden("#peaks") and re.search("no pose of person 2", page.inner_text("#about"))


def test_an_early_picture_does_not_change_the_opening_frame(opened):
    page = opened({1: filmed(*squats(2, 30))})
    opening = page.input_value("#slider")
    page.add_init_script(EARLY_PICTURE)
    page.reload()
    settle(page)
    assert page.input_value("#slider") == opening != "0"
