"""Debian's Firefox, with those methods of Playwright's page that the tests of playback need.

Playwright drives only its own build of Firefox, so this speaks Firefox's protocol Marionette.
"""

import json
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

_KEYS = {"ArrowLeft": "\ue012", "ArrowRight": "\ue014"}
_TIMEOUT_S = 60


@contextmanager
def open_firefox(profile: Path) -> Iterator["FirefoxPage"]:
    """Start Firefox without a window, on a free port of this machine."""
    (profile / "user.js").write_text('user_pref("marionette.port", 0);\n')
    command = ["firefox-esr", "--headless", "--marionette", "--no-remote", "--profile", profile]
    port = profile / "MarionetteActivePort"
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            _wait(lambda: port.exists() and port.read_text(), "Firefox's port")
            with socket.create_connection(("127.0.0.1", int(port.read_text())), _TIMEOUT_S) as link:
                yield FirefoxPage(link.makefile("rwb"))
        finally:
            process.terminate()


def _wait(is_done, what):
    deadline = time.monotonic() + _TIMEOUT_S
    while not is_done():
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(0.01)


class FirefoxPage:
    """The one tab of a Firefox."""

    def __init__(self, stream):
        self._stream, self.keyboard = stream, self
        self._receive()
        self._send("NewSession")
        self._send("SetWindowRect", width=1000, height=800)

    def _receive(self):
        length = b"".join(iter(lambda: self._stream.read(1) or b":", b":"))
        return json.loads(self._stream.read(int(length)))

    def _send(self, command, **parameters):
        message = json.dumps([0, 1, f"WebDriver:{command}", parameters]).encode()
        self._stream.write(b"%d:%s" % (len(message), message))
        self._stream.flush()
        _, _, error, result = self._receive()
        assert not error, error
        return result

    def _on(self, selector, function):
        return self.evaluate(f"({function})(document.querySelector({json.dumps(selector)}))")

    def _act(self, kind, *actions):
        self._send("PerformActions", actions=[{"type": kind, "id": kind, "actions": actions}])

    def goto(self, url):
        self._send("Navigate", url=url)

    def go_back(self):
        self._send("Back")

    def evaluate(self, code):
        # Only the page's own eval sees the constants of its script.
        script = "const x = window.eval(arguments[0]); return typeof x === 'function' ? x() : x"
        return self._send("ExecuteScript", script=script, args=[code])["value"]

    def wait_for_function(self, code):
        _wait(lambda: self.evaluate(code), code)

    def wait_for_timeout(self, ms):
        time.sleep(ms / 1000)

    def inner_text(self, selector):
        return self._on(selector, "item => item.innerText")

    def focus(self, selector):
        self._on(selector, "item => item.focus()")

    def fill(self, selector, value):
        events = "for (const type of ['input', 'change']) item.dispatchEvent(new Event(type))"
        self._on(selector, f"item => {{ item.value = {json.dumps(value)}; {events} }}")

    def click(self, selector, position=None):
        scroll = "item.scrollIntoView({block: 'center'})"
        box = self._on(selector, f"item => ({scroll}, item.getBoundingClientRect().toJSON())")
        position = position or {"x": box["width"] / 2, "y": box["height"] / 2}
        move = {"type": "pointerMove"} | {axis: round(box[axis] + position[axis]) for axis in "xy"}
        self._act("pointer", move, *({"type": f"pointer{x}", "button": 0} for x in ("Down", "Up")))

    def press(self, key):
        self._act("key", *({"type": f"key{x}", "value": _KEYS[key]} for x in ("Down", "Up")))

    select_option = fill
