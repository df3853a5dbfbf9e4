"""Applications for the pages on changes: ``python applications.py COUNT NAMESPACE DATA_ID BAD_TEXT``.

They poll from the addresses 10.0.0.1 and up. Each rejects a version that contains the bad text, and applies the others.
"""

import hashlib
import sys
from threading import Thread
from urllib.parse import urlencode
from urllib.request import Request, urlopen

BASE = "http://127.0.0.1:8848/nacos"


def listen(address: str, namespace: str, data_id: str, bad_text: str) -> None:
    def send(path: str, fields: dict[str, str], *, is_get: bool = False) -> bytes:
        form, headers = urlencode(fields), {"X-Real-IP": address, "Long-Pulling-Timeout": "30000"}
        url, body = (f"{BASE}{path}?{form}", None) if is_get else (BASE + path, form.encode())
        with urlopen(Request(url, body, headers)) as response:
            return bytes(response.read())

    while True:
        content = send(
            "/v1/cs/configs", {"dataId": data_id, "group": "DEFAULT_GROUP", "tenant": namespace}, is_get=True
        )
        md5 = hashlib.md5(content).hexdigest()
        report = {"dataId": data_id, "groupName": "DEFAULT_GROUP", "namespaceId": namespace, "md5": md5}
        rejection = {"outcome": "rejected", "reason": "cannot open the database"}
        send(
            "/v3/client/cs/config/report",
            report | (rejection if bad_text in content.decode() else {"outcome": "applied"}),
        )
        listened = "\x02".join((data_id, "DEFAULT_GROUP", md5, namespace)) + "\x01"
        while not send("/v1/cs/configs/listener", {"Listening-Configs": listened}).strip():
            pass


if __name__ == "__main__":
    for number in range(1, int(sys.argv[1]) + 1):
        Thread(target=listen, args=(f"10.0.0.{number}", *sys.argv[2:])).start()
