"""Tests the queue on which threads wait for replies and frames."""

import math
import queue
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from gestadb import _inbox
from gestadb._inbox import Inbox

from shared import TIMEOUT


def test_every_item_wakes_the_receiver(monkeypatch):
    monkeypatch.setattr(_inbox, "POLL_INTERVAL", TIMEOUT)  # polling would hide a lost wake-up
    deadline = time.monotonic() + TIMEOUT
    requests, senders, count = Inbox(), 4, 1000

    def send(_):
        replies = Inbox()
        for number in range(count):
            requests.put((replies, number))
            assert replies.get(deadline) == number

    with ThreadPoolExecutor(senders) as pool:
        results = pool.map(send, range(senders))
        for _ in range(senders * count):
            replies, number = requests.get(deadline)
            replies.put(number)
        list(results)
    assert time.monotonic() < deadline, "a wake-up was lost"


def test_items_arrive_in_order_with_any_deadline():
    inbox = Inbox()
    inbox.put(1)
    inbox.put(2)
    threading.Timer(0.25, inbox.put, [3]).start()
    assert [inbox.get(0), inbox.get(0), inbox.get(math.inf)] == [1, 2, 3]


@pytest.mark.parametrize("timeout", [-1, 0, 2e-6, 0.25])
def test_empty_inbox_waits_until_the_deadline(timeout):
    inbox = Inbox()
    inbox.put("item")
    assert inbox.get(0) == "item"  # its wake-up remains pending
    late = threading.Timer(TIMEOUT, inbox.put, ["late"])  # ends a wait that has lost its deadline
    late.start()
    deadline = time.monotonic() + timeout
    try:
        with pytest.raises(queue.Empty):
            inbox.get(deadline)
    finally:
        late.cancel()
    assert time.monotonic() >= deadline
