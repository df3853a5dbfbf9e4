"""Removes expired coupons. Of several replicas, only the leader does: python expiry.py"""

import signal
import sys
import time
from dataclasses import dataclass

import httpx2

import nacos_core
from nacos_core.integrations.httpx import ServiceTransport


@dataclass
class Schedule:
    interval_seconds: float


signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # leaves the block, so the next replica leads at once
client = nacos_core.connect(application="expiry")
schedule = client.config.live("expiry.yaml", Schedule)
with client.locks.lead("expiry") as leader, httpx2.Client(transport=ServiceTransport(client)) as http:
    while True:
        time.sleep(schedule.value.interval_seconds)
        if leader.is_leader:
            try:
                print(
                    f"term {leader.token}:", http.delete("http://templates/expiry").raise_for_status().text, flush=True
                )
            except httpx2.HTTPError as error:
                print("the next run tries again:", error, flush=True)
