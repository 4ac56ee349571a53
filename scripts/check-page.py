#!/usr/bin/env python3
"""Uses the page of `telegraft cluster --page` in headless Chromium, as a person would.

Exit code: 0 if every check passes or there is no Chromium, and 1 if a check fails.
"""

import argparse
import base64
import http.server
import importlib
import json
import math
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

# The time limit for the page to show something, in seconds.
TIMEOUT = 30
# Each size of the screen, and whether the page must fit on it without scrolling.
SCREENS = ((1280, 720, True), (1024, 768, True), (390, 844, False))

MARKUP = "<script>window.ran = true</script><img src=x onerror='window.ran = true'>"


def wait_until(what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + TIMEOUT
    while not holds():
        assert time.monotonic() < end, f"this did not happen in time: {what}"
        time.sleep(0.05)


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

    def text(self, selector: str) -> str:
        return str(self.browser.value(f"document.querySelector({json.dumps(selector)}).textContent"))

    def has(self, replicas: set[int], text: str) -> None:
        for replica in replicas:
            self.wait_for_text(f"#replica-{replica} .messages", text)

    def lacks(self, replica: int, text: str) -> None:
        assert text not in self.text(f"#replica-{replica} .messages"), f"replica {replica} has {text!r}"

    def send(self, replica: int | None, text: str) -> None:
        """Sends to a replica, or else to the leader."""
        self.browser.value(f"document.querySelector('#to').value = '{replica or ''}'")
        self.enter("#body", text)

    def split_off(self, group: set[int]) -> None:
        boxes = "document.querySelectorAll('#group input')"
        self.browser.value(f"{boxes}.forEach((box) => box.checked = {sorted(group)}.includes(Number(box.value)))")
        self.enter("#split button")

    def has_entry(self, replicas: set[int], index: int, term: int, look: str) -> None:
        """Waits until the strips show this entry with these classes, all in the same column."""
        cells = [
            f"""document.querySelector('#replica-{replica} .entry{look}[title^="Entry {index} of term {term}:"]')"""
            for replica in replicas
        ]
        self.wait(" && ".join(f"{cell}?.textContent === '{term}'" for cell in cells))
        assert self.browser.value(f"new Set([{', '.join(cells)}].map((cell) => cell.offsetLeft)).size") == 1

    def timers(self) -> dict[int, float]:
        """The seconds that the visible election timers show, by replica."""
        timers = "[...document.querySelectorAll('.timer')].filter((it) => it.checkVisibility())"
        shown = self.browser.value(f"{timers}.map((it) => [it.closest('article').id, it.textContent])")
        return {int(row.removeprefix("replica-")): float(text.split()[-2]) for row, text in shown}

    def can_click(self, selector: str) -> bool:
        """Whether the middle of an element is on the screen, with nothing above it."""
        return bool(
            self.browser.value(f"""{{
                const element = document.querySelector({json.dumps(selector)});
                const {{ x, y, width, height }} = element.getBoundingClientRect();
                element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
            }}""")
        )

    def views(self, name: str, pictures: Path | None) -> None:
        """Checks size and contrast on each screen, in light and dark."""
        for width, height, must_fit in SCREENS:
            for scheme in ("light", "dark"):
                self.browser.look(width, scheme, height=height)
                chart = "document.querySelector('#chart')"
                self.wait(f"Math.abs({chart}.querySelector('line').x2.baseVal.value - {chart}.clientWidth) < 2")
                if pictures:
                    shot = self.browser.call("Page.captureScreenshot", captureBeyondViewport=not must_fit)
                    (pictures / f"{name}-{width}-{scheme}.png").write_bytes(base64.b64decode(shot["data"]))
                assert self.browser.value("document.documentElement.scrollWidth") <= width, f"too wide at {width}"
                is_too_high = self.browser.value("document.documentElement.scrollHeight") > height
                assert not (must_fit and is_too_high), f"too high at {width}"
                rows = "document.querySelector('#replicas-part')"
                if self.browser.value(f"{rows}.scrollHeight > {rows}.clientHeight"):
                    assert self.browser.value("document.querySelectorAll('article').length") > 6, "the replicas scroll"
                for button in ("#split button", "#heal") if must_fit else ():
                    assert self.can_click(button), f"{button} is hidden at {width}"
                wrong = self.browser.ask("contrast()")["wrong"]
                assert not wrong, wrong
        self.browser.look(1280, height=720)

    def value_of(self, selector: str) -> str:
        return str(self.browser.value(f"document.querySelector({json.dumps(selector)}).value"))

    def texts(self, selector: str) -> list[str]:
        return list(
            self.browser.value(f"[...document.querySelectorAll({json.dumps(selector)})].map((it) => it.textContent)")
        )

    def undelivered(self) -> list[tuple[str, str]]:
        """The texts under Undelivered, each with its reason."""
        return list(zip(self.texts("#unsent button"), self.texts("#unsent small"), strict=True))

    def load(self, address: str) -> None:
        """Loads the page anew, even if it is open. The tab stays the same."""
        self.has_thrown_nothing()
        self.browser.open("about:blank")
        self.browser.open(address)

    def reload(self) -> None:
        self.load(self.browser.value("location.href"))

    def fail_one_poll(self) -> None:
        """Makes the next poll fail, as a browser may do when a reload begins. Returns after that poll."""
        self.browser.value("""new Promise((done) => {
            const real = fetch;
            window.fetch = () => {
                window.fetch = real;
                setTimeout(done);
                return Promise.reject(new TypeError());
            };
        })""")

    def forget_texts(self) -> None:
        """Reloads the page without the messages that the tab has kept."""
        self.browser.value("addEventListener('pagehide', () => sessionStorage.removeItem('kept'))")
        self.reload()

    def statuses(self) -> dict[int, Any]:
        """The statuses of the replicas that respond."""
        replicas = self.browser.value("import('/cluster.js').then(({ state }) => state.cluster.replicas)")
        return {replica["id"]: replica["status"] for replica in replicas if replica["status"]}

    def request(self, replica: int, **fields: object) -> Any:
        """Makes a request on the page's socket to a replica, and returns the first response."""
        return self.browser.value(f"""(async () => {{
            const [{{ state }}, {{ socketTo }}] = await Promise.all([import("/cluster.js"), import("/sockets.js")]);
            const socket = socketTo(state.cluster.replicas.find(({{ id }}) => id === {replica}));
            return socket && new Promise((done) => {{
                const end = socket.request({json.dumps(fields)}, (response) => (end(), done(response)));
            }});
        }})()""")

    def count_frames(self, text: str) -> int:
        """How many frames with this text the page has sent since it was loaded."""
        self.browser.settle()
        sent = [event for event in self.browser.events if event["method"] == "Network.webSocketFrameSent"]
        return sum(text in event["params"]["response"]["payloadData"] for event in sent)

    def has_thrown_nothing(self) -> None:
        thrown = [event for event in self.browser.events if event["method"] == "Runtime.exceptionThrown"]
        assert not thrown, thrown


def use(page: Page, address: str, pictures: Path | None) -> None:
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
    if pictures:
        page.views("kill", pictures)
    page.press("restart", first)
    page.has({first}, "Still there?")

    page.enter("#user", MARKUP[:40])
    page.enter("#body", MARKUP)
    page.has({1, 2, 3}, f"{MARKUP[:40]} {MARKUP}")
    assert page.browser.value("!window.ran && !document.querySelector('main script, main img')"), "markup was run"

    page.enter("#add")
    page.wait_for_text("#events", "Replica 4 is a voter")
    page.has({4}, "Hello, cluster")
    for fault, mend, state in (("cut-off", "reconnect", "isolated"), ("pause", "resume", "paused")):
        page.press(fault, 4)
        page.wait_for_text("#replica-4 .role", state)
        page.enter("#body", f"after {fault}")
        page.has({1, 2, 3}, f"after {fault}")
        page.lacks(4, f"after {fault}")
        page.press(mend, 4)
        page.has({4}, f"after {fault}")
    page.enter("#load")

    for replica in (1, 2, 3, 4):
        page.press("kill", replica)
    page.wait_for_text("#summary", "No leader. Running: 0 of 4")
    page.enter("#add")
    page.wait_for_text("#notice", "needs a leader")
    for replica in (1, 2, 3, 4):
        page.press("restart", replica)
    page.wait_for_text("#summary", "Running: 4 of 4")
    page.leader()
    assert "needs a leader" not in page.text("#notice"), "the warning stays after it has become false"
    page.enter("#body", "back again")
    page.has({1, 2, 3, 4}, "back again")
    box, newest = (f"document.querySelector('#replica-4 .messages{it}')" for it in ("", " li:last-child"))
    page.wait(f"{newest}.getBoundingClientRect().bottom <= {box}.getBoundingClientRect().bottom + 1")
    page.has_thrown_nothing()


def strand_an_entry(page: Page, everyone: set[int]) -> tuple[int, set[int]]:
    """Splits the leader off with one follower, and sends to it. Returns the leader and its group.

    On a slow machine the leader may step down before the message arrives. Then this tries again.
    """
    for _ in range(10):
        page.wait("document.querySelectorAll('article.follower').length === 4")
        # A page that has not joined its room would strand the join instead of the message.
        page.browser.value("import('/room.js').then((room) => room.joinRoom())")
        page.wait("!document.querySelector('.log .uncommitted')")
        leader = page.leader()
        group = {leader, min(everyone - {leader})}
        page.split_off(group)
        page.wait_for_text(f"#replica-{leader} .role", "partitioned")
        page.send(leader, "to the minority")
        page.leader(but=leader)
        page.wait_for_text(f"#replica-{leader} .note", "It keeps its term until a majority")
        if all(page.browser.value(f"!!document.querySelector('#replica-{it} .uncommitted')") for it in group):
            return leader, group
        # The message must not wait in the page until the links work again.
        page.forget_texts()
        page.wait_for_text(f"#replica-{leader} .role", "partitioned")
        page.enter("#heal")
    raise AssertionError("the leader never took a message after the split")


def send_as_another_client(page: Page, replica: int, text: str) -> None:
    """Sends under the page's name and to its room, with the requests that a second tab would make."""
    status = page.browser.value(f"""(async () => {{
        const {{ join, reach, send }} = await import("/send.js");
        const [user, room] = ["#user", "#room"].map((field) => document.querySelector(field).value);
        return (await send(await reach({replica}), await join(user, room), {json.dumps(text)})).status;
    }})()""")
    assert status == 201, status


def split(page: Page, address: str, pictures: Path | None) -> None:
    """Sends to both sides of a split, heals it, and sees the old leader's entry replaced."""
    everyone = {1, 2, 3, 4, 5}
    page.browser.open(address)
    page.enter("#user", "ada")
    page.enter("#body", "Hello, cluster")
    page.has(everyone, "Hello, cluster")
    old, minority = strand_an_entry(page, everyone)
    majority = everyone - minority
    title = page.browser.value(f"document.querySelector('#replica-{old} .uncommitted').title")
    index, old_term = map(int, re.findall(r"\d+", title))
    page.has_entry(minority, index, old_term, ".uncommitted")
    page.wait_for_text(f"#replica-{old} .role", f"candidate, term {old_term}, partitioned")

    new = page.leader(but=old)
    voter = min(majority - {new})
    page.wait_for_text("#events", f"Replica {voter} votes for {new}")
    page.send(voter, "to the majority")
    page.has(majority, "to the majority")
    page.lacks(old, "to the majority")
    assert "is lost" not in page.text("#events"), "the message is called lost while two logs hold it"
    # The first entry of the new leader has the index of the stranded one.
    new_term = int(page.text(f'#replica-{new} .entry[title^="Entry {index} "]'))
    assert new_term > old_term
    for committed in (index, index + 1):
        page.has_entry(majority, committed, new_term, ":not(.uncommitted)")
    page.views("split", pictures)
    # The same author and text must not pass for the stranded message.
    send_as_another_client(page, voter, "to the minority")

    page.enter("#heal")
    page.has(everyone, "to the majority")
    page.has_entry(everyone, index, new_term, ":not(.uncommitted)")
    page.has_entry(minority, index, new_term, ".replaced")
    for replica in minority:
        page.has({replica}, "to the minority")
        assert page.texts(f"#replica-{replica} .messages bdi")[-2:] == ["to the majority", "to the minority"]
        page.wait_for_text("#events", f"Replica {replica} discards 1 entry of term {old_term}.")
    page.wait_for_text("#events", "“to the minority” is lost")
    assert "committed after all" not in page.text("#events")
    assert page.texts("#unsent button") == ["to the minority"]
    if pictures:
        page.views("healed", pictures)


def slow_motion(page: Page, pictures: Path | None) -> None:
    """Restarts five replicas in slow motion, and sees the timers run down after a kill."""
    everyone = {1, 2, 3, 4, 5}
    assert not page.timers(), "timers are shown at normal speed"
    page.enter("#speed")
    page.wait_for_text("#summary", "No leader. Running: 5 of 5. Election timeout: 5–8 s")
    page.wait_for_text("#replica-1 .note", "Commit index not yet known")
    page.lacks(1, "Hello, cluster")
    if pictures:
        page.views("restarted", pictures)
    page.has(everyone, "Hello, cluster")

    leader = page.leader()
    page.wait("document.querySelectorAll('.follower .timer:not([hidden])').length === 4")
    assert set(page.timers()) == everyone - {leader}
    page.press("kill", leader)
    page.wait_for_text("#summary", "No leader. Running: 4 of 5. Election timeout")
    words = ["one", "two", "three", "four", "five"]
    for word in words:
        page.send(None, word)
    # While heartbeats come, no timer falls much below 5 s.
    until = time.monotonic() + TIMEOUT
    highest = left = page.timers()
    while not (min(left.values()) < 3 and all(left.get(it, math.inf) < highest[it] for it in everyone - {leader})):
        assert time.monotonic() < until, f"the timers do not run down: {left}"
        time.sleep(0.05)
        left = page.timers()
        highest = {it: max(seconds, left.get(it, 0)) for it, seconds in highest.items()}
    if pictures:
        page.views("timers", pictures)
    page.press("restart", leader)
    page.has(everyone, "five")
    for replica in everyone:
        assert page.texts(f"#replica-{replica} .messages bdi")[-5:] == words


def commit_late(page: Page) -> None:
    """Sends to a leader with three paused followers. The entry is not acknowledged, but survives."""
    page.wait("document.querySelectorAll('.follower .timer:not([hidden])').length === 4")
    leader = page.leader()
    page.has({leader}, "Hello, cluster")
    paused = sorted({1, 2, 3, 4, 5} - {leader})[:3]
    for replica in paused:
        page.press("pause", replica)
    page.wait_for_text("#summary", "Running: 2 of 5")
    page.send(leader, "late")
    page.wait_for_text("#notice", "did not acknowledge “late”")
    # A majority now needs both replicas that hold the entry.
    page.press("resume", paused[0])
    page.wait_for_text("#events", "“late” is committed after all")
    page.has({leader, paused[0]}, "late")
    page.has_thrown_nothing()


def lose_with_the_leader(page: Page) -> None:
    """Sends to a leader in a minority, reloads, kills that leader, and heals. The message is lost while it stays down."""
    everyone = {1, 2, 3, 4, 5}
    page.enter("#body", "before the partition")
    page.has(everyone, "before the partition")
    for reloads in (False, True):
        old, _ = strand_an_entry(page, everyone)
        if reloads:
            page.wait_for_text("#events", "did not acknowledge “to the minority”")
            page.fail_one_poll()
            page.wait_for_text(f"#replica-{old} .role", "partitioned")
            page.reload()
            page.wait_for_text(f"#replica-{old} .role", "partitioned")
            assert not page.texts("#unsent button"), "a message that may be committed is called undelivered"
        page.press("kill", old)
        page.wait_for_text(f"#replica-{old} .role", "down")
        page.enter("#heal")
        page.wait_for_text("#events", "“to the minority” is lost")
        assert page.undelivered() == [("to the minority", "lost")]
        page.press("restart", old)
        page.forget_texts()


def stop_the_load_without_a_majority(page: Page) -> None:
    """The page says how many sends the replicas hold, and makes no further one after the heal."""
    send = "a message of the load"
    page.enter("#load")
    page.wait("document.querySelector('#chart path.latency')?.getAttribute('d')")
    for replica in sorted({1, 2, 3, 4, 5} - {page.leader()})[:3]:
        page.press("cut-off", replica)
    page.wait_for_text("#summary", "No leader. Running: 5 of 5. No majority is connected.")
    # Sends pile up in the page meanwhile.
    time.sleep(0.5)
    page.enter("#load")
    page.wait_for_text("#rates", "is off")
    sent = page.count_frames(send)
    page.wait_for_text("#events", "Unacknowledged sends that the replicas may still commit")
    held = int(re.findall(r"may still commit: (\d+)", page.text("#events"))[0])
    uncommitted = max(status["last_index"] - status["commit_index"] for status in page.statuses().values())
    assert 0 < uncommitted <= held <= sent, (uncommitted, held, sent)
    page.enter("#heal")
    page.leader()
    page.enter("#body", "after the load")
    page.has({1, 2, 3, 4, 5}, "after the load")
    assert page.count_frames(send) == sent > 0, "the page has sent more load after its stop"


def enter_an_invalid_room(page: Page) -> None:
    """A name with a tab gets one error, and the log does not keep growing, not even after a reload."""
    page.enter("#room", "lobby\t")
    for _ in range(2):
        page.wait_for_text("#notice", "Cannot create the room: the name has the control character")
        # The page polls about ten times meanwhile.
        time.sleep(2)
        requests = [event for event in page.browser.events if event["method"] == "Network.responseReceived"]
        joins = [event["params"]["response"] for event in requests]
        assert sum(join["url"].endswith("/join") and join["status"] == 400 for join in joins) == 1
        before = max(status["last_index"] for status in page.statuses().values())
        time.sleep(1)
        assert max(status["last_index"] for status in page.statuses().values()) == before, "the log grows"
        page.reload()
    page.enter("#room", "lobby")
    page.has({1, 2, 3, 4, 5}, "after the load")
    page.has_thrown_nothing()


def refuses_subscriptions(page: Page, replica: int) -> bool:
    response = page.request(replica, op="subscribe", room_id=1, consistency="local")
    return bool(response and response["status"] == 503)


def fail_at_once(page: Page, cause: str) -> None:
    """A message that cannot leave names the cause, long before a wait for a leader would end."""
    began = time.monotonic()
    page.enter("#body", "in vain")
    page.wait_for_text("#events", "“in vain” was not sent")
    assert time.monotonic() - began < 4, "the message has waited for a leader"
    assert f"“in vain” was not sent: {cause}" in page.text("#events"), page.text("#events")
    assert page.texts("#unsent button")[-1] == "in vain"


def lose_the_majority(page: Page, address: str, pictures: Path | None) -> None:
    """Pauses one of five replicas and isolates two. Then reloads, sends, and changes the room."""
    everyone = {1, 2, 3, 4, 5}
    page.load(address)
    page.enter("#user", "ada")
    page.enter("#room", "garden")
    page.enter("#body", "in the garden")
    page.has(everyone, "ada in the garden")
    page.press("pause", 1)
    page.wait_for_text("#summary", "Running: 4 of 5. Election timeout")
    for replica in (2, 3):
        page.press("cut-off", replica)
    page.wait_for_text("#summary", "No leader. Running: 4 of 5. No majority is connected.")
    # A replica refuses subscriptions only after some seconds without a leader.
    for replica in everyone - {1}:
        wait_until("a subscription is refused", partial(refuses_subscriptions, page, replica))

    page.load(address)
    assert (page.value_of("#user"), page.value_of("#room")) == ("ada", "garden")
    page.has(everyone - {1}, "ada in the garden")
    page.has({1}, "the replica does not respond")
    page.press("restart", 2)
    page.has({2}, "it has applied no entry since its start")

    texts = ["first try", "second try, with more text than a notice quotes"]
    for text in texts:
        page.enter("#body", text)
    for quoted in ("“first try”", "“second try, with more te…”"):
        page.wait_for_text("#events", f"{quoted} was not sent: there is no leader")
    assert page.texts("#unsent button") == texts
    page.views("no-majority", pictures)
    texts.append("third try")
    page.enter("#body", texts[-1])
    page.wait_for_text("#notice", "“third try” waits")
    page.reload()
    page.wait_for_text("#events", "“third try” was not sent: the page was reloaded")
    assert page.texts("#unsent button") == texts

    page.enter("#room", "kitchen")
    page.has({3, 4, 5}, "no replica has the room “kitchen” yet")
    page.lacks(4, "in the garden")
    # The page must join the room even after this attempt has failed.
    page.wait("document.querySelector('#notice').textContent.startsWith('There is no leader')")
    page.press("resume", 1)
    page.enter("#heal")
    page.has(everyone, "None in this room")
    page.enter("#unsent button")
    page.reload()
    assert page.value_of("#body") == "first try", "a reload has emptied the form"
    page.enter("#body")
    page.has(everyone, "ada first try")
    assert page.texts("#replica-4 .messages bdi") == texts[:1] and page.texts("#unsent button") == texts[1:]
    # The next start must know the name "ada" although no page joins with it.
    page.enter("#user", "grace")
    page.enter("#load")
    page.wait_for_text("#rates", "at 100 sends/s")


def be_disconnected(page: Page, pictures: Path | None) -> None:
    """After the command has stopped, the page shows no live state."""
    page.wait_for_text("#summary", "Not connected")
    assert not page.texts("article, #links *, #group *"), "replicas are still shown"
    assert (page.text("#rates"), page.text("#load")) == ("is off", "Start load")
    fail_at_once(page, "telegraft cluster does not respond")
    if pictures:
        page.views("stopped", pictures)


def load_without_false_claims(page: Page) -> None:
    """Until a reloaded page has the messages, it says only that it loads them."""
    script = page.browser.call(
        "Page.addScriptToEvaluateOnNewDocument",
        source="""window.claims = new Set();
        new MutationObserver(() => document.querySelectorAll(".messages p").forEach((it) => claims.add(it.textContent)))
            .observe(document, { subtree: true, childList: true });""",
    )
    page.reload()
    page.has({1, 2, 3, 4, 5}, "ada in the garden")
    page.browser.call("Page.removeScriptToEvaluateOnNewDocument", identifier=script["identifier"])
    claims = set(page.browser.value("[...claims]"))
    # A busy replica may miss a poll.
    assert claims - {"", "Unknown: the replica does not respond."} == {"Loading…"}, claims


def keep_a_waiting_message_visible(page: Page) -> None:
    """Sends to a killed replica, and pauses another. The message is listed until it leaves."""
    killed, paused = sorted({1, 2, 3, 4, 5} - {page.leader()})[:2]
    page.press("kill", killed)
    page.wait_for_text(f"#replica-{killed} .role", "down")
    page.send(killed, "patient")
    page.press("pause", paused)
    page.wait_for_text(f"#replica-{paused} .role", "paused")
    page.wait("document.querySelector('#waiting bdi')?.checkVisibility()")
    assert page.texts("#waiting bdi, #waiting small") == ["patient", "not sent yet"]
    page.press("restart", killed)
    page.press("resume", paused)
    page.wait("!document.querySelector('#waiting bdi')")


def suspend_the_command(page: Page, pid: int) -> None:
    """The page shows no leader while the command is suspended, and recovers afterwards."""
    page.leader()
    os.kill(pid, signal.SIGSTOP)
    try:
        page.wait_for_text("#notice", "does not respond")
        assert not page.texts("article"), "replicas are still shown"
    finally:
        os.kill(pid, signal.SIGCONT)
    page.leader()
    page.wait("!document.querySelector('#notice').textContent")


def keep_an_unknown_outcome(page: Page, address: str) -> None:
    """A message was open when the command stopped. The page of the next start says that its outcome is unknown."""
    for _ in range(2):
        page.load(address)
        page.wait("document.querySelector('#unsent button')")
        assert page.undelivered() == [("to the minority", "outcome unknown")]
    page.forget_texts()


def continue_the_chat(page: Page, address: str) -> None:
    page.load(address)
    page.enter("#user", "grace")
    page.enter("#room", "garden")
    page.has({1, 2, 3, 4, 5}, "ada in the garden")
    load_without_false_claims(page)
    page.has_thrown_nothing()


def crowd(page: Page, address: str, pictures: Path | None) -> None:
    """Six replicas fit on the screen. More of them scroll, and leave the other controls in place."""
    page.browser.open(address)
    page.leader()
    page.views("six", pictures)
    for replica in (7, 8, 9):
        page.enter("#add")
        page.wait_for_text("#events", f"Replica {replica} is a voter")
    page.press("kill", 9)
    page.wait_for_text("#replica-9 .role", "down")
    assert page.can_click("#replica-9 button") and page.can_click("#ruler")
    page.views("nine", pictures)
    page.has_thrown_nothing()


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
    page.wait_for_text("#notice", "token")
    fail_at_once(page, "the token is missing or wrong")
    page.forget_texts()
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


@contextmanager
def cluster(telegraft: str, *options: str) -> Iterator[tuple[str, int]]:
    """Runs a cluster, and gives the address of its page and the command's process id."""
    command = [telegraft, "cluster", "--page", "--quiet", *options]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
        try:
            assert process.stderr is not None
            line = process.stderr.readline().strip()
            assert line.startswith("Page: "), line
            yield line.removeprefix("Page: "), process.pid
        finally:
            process.terminate()
    assert process.returncode == 0, f"the cluster ended with {process.returncode}"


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
    with tempfile.TemporaryDirectory(prefix="check-page-", ignore_cleanup_errors=True) as profile:
        page = Page(chromium, profile)
        try:
            page.browser.start()
            page.browser.look(1280, height=720)
            with cluster(arguments.telegraft, "--replicas=5", "--election-timeout=1500ms-2s") as (address, _):
                split(page, address, arguments.screenshots)
                slow_motion(page, arguments.screenshots)
                commit_late(page)
            page.browser.open("about:blank")
            # Its next start gets the same port, and so the texts that the tab has kept.
            restarted = ("--replicas=5", "--election-timeout=1500ms-2s", f"--data-dir={profile}/restarted")
            with cluster(arguments.telegraft, *restarted) as (address, pid):
                page.browser.open(address)
                page.forget_texts()
                lose_with_the_leader(page)
                stop_the_load_without_a_majority(page)
                enter_an_invalid_room(page)
                keep_a_waiting_message_visible(page)
                suspend_the_command(page, pid)
                page.forget_texts()
                strand_an_entry(page, {1, 2, 3, 4, 5})
            with cluster(arguments.telegraft, *restarted) as (address, _):
                keep_an_unknown_outcome(page, address)
            page.browser.open("about:blank")
            with cluster(arguments.telegraft, "--replicas=6") as (address, _):
                crowd(page, address, arguments.screenshots)
            page.browser.open("about:blank")
            with cluster(arguments.telegraft) as (address, _):
                use(page, address, arguments.screenshots)
                be_refused(page, address)
            stored = ("--replicas=5", f"--data-dir={profile}/data")
            with cluster(arguments.telegraft, *stored) as (address, _):
                lose_the_majority(page, address, arguments.screenshots)
            be_disconnected(page, arguments.screenshots)
            with cluster(arguments.telegraft, *stored) as (address, _):
                continue_the_chat(page, address)
        finally:
            page.browser.close()
    print("check-page: all holds")


if __name__ == "__main__":
    sys.dont_write_bytecode = True
    main()
