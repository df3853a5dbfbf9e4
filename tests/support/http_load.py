"""Steady requests to web servers."""

import threading
from collections import Counter
from contextlib import contextmanager

import httpx

from support.patience import PATIENCE_S


@contextmanager
def load(ips, port):
    answers, ended = Counter(), threading.Event()

    def call(ip):
        with httpx.Client(headers={"Connection": "close"}, timeout=PATIENCE_S, trust_env=False) as http:
            while not ended.wait(0.01):
                try:
                    found = http.get(f"http://{ip}:{port}").raise_for_status()
                    answers[ip, found.headers["version"], found.text] += 1
                except httpx.HTTPError as error:
                    answers["failed", ip, repr(error)] += 1

    threads = [threading.Thread(target=call, args=[ip]) for ip in ips]
    for each in threads:
        each.start()
    try:
        yield answers
    finally:
        ended.set()
        for each in threads:
            each.join()
