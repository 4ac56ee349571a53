#!/usr/bin/env python3
"""Uses the page of `telegraft cluster --page` in headless Chromium, as a person would.

Exit code: 0 if every check passes or there is no Chromium, and 1 if a check fails.
"""

import argparse
import base64
import http.server
import importlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

# The time limit for the page to show something, in seconds.
TIMEOUT = 30

MARKUP = "<script>window.ran = true</script><img src=x onerror='window.ran = true'>"


class Page:
    """The page in a browser."""

    def __init__(self, chromium: str, profile: str) -> None:
        self.browser = importlib.import_module("check-html").Browser(chromium, profile)

    def wait(self, condition: str) -> None:
        until = time.monotonic() + TIMEOUT
        while not self.browser.value(f"Boolean({condition})"):
            if time.monotonic() > until:
                shown = self.browser.value("document.body.innerText")
                raise AssertionError(f"the page never had {condition}. It shows:\n{shown}")
            time.sleep(0.05)

    def wait_for_text(self, selector: str, text: str) -> None:
        self.wait(f"document.querySelector({json.dumps(selector)})?.textContent.includes({json.dumps(text)})")

    def enter(self, selector: str, text: str = "") -> None:
        """Types into an element, and presses the Enter key there."""
        element = f"document.querySelector({json.dumps(selector)})"
        self.wait(element)
        self.browser.value(f"{element}.focus(); {element}.select?.()")
        if text:
            self.browser.call("Input.insertText", text=text)
        for kind, typed in (("keyDown", "\r"), ("keyUp", "")):
            self.browser.call("Input.dispatchKeyEvent", type=kind, key="Enter", text=typed, windowsVirtualKeyCode=13)

    def press(self, action: str, replica: int) -> None:
        self.enter(f"#replica-{replica} [data-action={action}]")

    def leader(self, but: int = 0) -> int:
        found = f"document.querySelector('article.leader:not(#replica-{but})')"
        self.wait(found)
        return int(self.browser.value(f"{found}.id").removeprefix("replica-"))

    def has(self, replicas: set[int], text: str) -> None:
        for replica in replicas:
            self.wait_for_text(f"#replica-{replica} .messages", text)

    def lacks(self, replica: int, text: str) -> None:
        shown = self.browser.value(f"document.querySelector('#replica-{replica} .messages').textContent")
        assert text not in shown, f"replica {replica} has {text!r}"

    def views(self, pictures: Path | None) -> None:
        """Checks width and contrast on a wide and a narrow screen, in light and dark."""
        for width in (1280, 390):
            for scheme in ("light", "dark"):
                self.browser.look(width, scheme, height=720)
                self.wait(f"document.querySelector('#chart line').x2.baseVal.value < {width}")
                self.wait(f"document.querySelector('#chart line').x2.baseVal.value > {width / 3}")
                assert self.browser.value("document.documentElement.scrollWidth") <= width, f"too wide at {width}"
                wrong = self.browser.ask("contrast()")["wrong"]
                assert not wrong, wrong
                if pictures:
                    shot = self.browser.call("Page.captureScreenshot", captureBeyondViewport=True)
                    (pictures / f"page-{width}-{scheme}.png").write_bytes(base64.b64decode(shot["data"]))
        self.browser.look(1280, height=720)


def use(page: Page, address: str, pictures: Path | None) -> None:
    page.browser.look(1280, height=720)
    page.browser.open(address)
    page.enter("#load")
    page.wait("document.querySelector('#chart path.latency')?.getAttribute('d')")
    page.enter("#user", "ada")
    page.enter("#body", "Hello, cluster")
    page.has({1, 2, 3}, "ada Hello, cluster")
    # A picture needs some seconds in its chart.
    time.sleep(20 if pictures else 0)

    first = page.leader()
    page.press("kill", first)
    second = page.leader(but=first)
    page.wait_for_text("#events", f"Replica {second} leads")
    page.wait("document.querySelector('#chart .fault')")
    page.enter("#body", "The leader is gone. Still there?")
    page.has({1, 2, 3} - {first}, "Still there?")
    page.lacks(first, "Still there?")
    time.sleep(15 if pictures else 0)
    page.views(pictures)
    page.press("restart", first)
    page.has({first}, "Still there?")

    page.enter("#user", MARKUP[:40])
    page.enter("#body", MARKUP)
    page.has({1, 2, 3}, f"{MARKUP[:40]} {MARKUP}")
    assert page.browser.value("!window.ran && !document.querySelector('main script, main img')"), "markup was run"

    page.enter("#add")
    page.wait_for_text("#events", "Replica 4 votes")
    page.has({4}, "Hello, cluster")
    for fault, mend, state in (("cut-off", "reconnect", "cut off"), ("pause", "resume", "paused")):
        page.press(fault, 4)
        page.wait_for_text("#replica-4 .role", state)
        page.enter("#body", f"after {fault}")
        page.has({1, 2, 3}, f"after {fault}")
        page.lacks(4, f"after {fault}")
        page.press(mend, 4)
        page.has({4}, f"after {fault}")
    page.enter("#load")

    for action, running in (("kill", 0), ("restart", 4)):
        for replica in (1, 2, 3, 4):
            page.press(action, replica)
        page.wait_for_text("#summary", f"Running: {running} of 4")
    page.enter("#body", "back again")
    page.has({1, 2, 3, 4}, "back again")
    thrown = [event for event in page.browser.events if event["method"] == "Runtime.exceptionThrown"]
    assert not thrown, thrown


class EmptyPage(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("content-type", "text/html")
        self.end_headers()
        self.wfile.write(b"<title>another page</title>")

    def log_message(self, *_: object) -> None:
        pass


def be_refused(page: Page, address: str) -> None:
    """Orders a kill without the token, and from another origin with the token."""
    origin, token = address.split("/#")
    kill = "method: 'POST', body: JSON.stringify({action: 'kill', replica: 1})"
    page.browser.open("about:blank")
    page.browser.open(origin)
    page.wait_for_text("#problem", "token")
    assert page.browser.value(f"fetch('/do', {{{kill}}}).then((answer) => answer.status)") == 401
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), EmptyPage) as other:
        threading.Thread(target=other.serve_forever, daemon=True).start()
        page.browser.open(f"http://127.0.0.1:{other.server_port}/")
        for options in (f"headers: {{authorization: 'Bearer {token}'}}", "mode: 'no-cors'"):
            assert not page.browser.value(
                f"fetch('{origin}/do', {{{kill}, {options}}}).then((it) => it.ok, () => false)"
            )
        other.shutdown()
    page.browser.open(address)
    page.wait_for_text("#summary", "Running: 4 of 4")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("telegraft", help="the program")
    parser.add_argument("--screenshots", metavar="DIR", type=Path, help="keeps pictures there")
    arguments = parser.parse_args()
    names = (os.environ.get("CHROMIUM", "chromium"), "chromium-browser", "google-chrome")
    chromium = next(filter(None, map(shutil.which, names)), None)
    if chromium is None:
        print("SKIPPED: the page is not checked: there is no Chromium")
        return
    if arguments.screenshots:
        arguments.screenshots.mkdir(parents=True, exist_ok=True)
    command = [arguments.telegraft, "cluster", "--page", "--quiet"]
    with (
        tempfile.TemporaryDirectory(prefix="check-page-", ignore_cleanup_errors=True) as profile,
        subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as cluster,
    ):
        page = Page(chromium, profile)
        try:
            assert cluster.stderr is not None
            line = cluster.stderr.readline().strip()
            assert line.startswith("Page: "), line
            page.browser.start()
            use(page, line.removeprefix("Page: "), arguments.screenshots)
            be_refused(page, line.removeprefix("Page: "))
        finally:
            page.browser.close()
            cluster.terminate()
    assert cluster.returncode == 0, f"the cluster ended with {cluster.returncode}"
    print("check-page: all holds")


if __name__ == "__main__":
    sys.dont_write_bytecode = True
    main()
