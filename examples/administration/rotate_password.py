"""Give a new password to the clients in steps: `python rotate_password.py prod db.password 60 < new-password.txt`."""

import sys

import nacos_core

namespace, name, pause = sys.argv[1:]
with nacos_core.connect(namespace=namespace) as client:
    steps = nacos_core.Steps([10, 50, 100], pause_seconds=int(pause))
    change = client.values.set(name, input(), secret=True, message="regular rotation", steps=steps)
    try:
        client.changes.wait(change, progress=lambda status: print(change.id, status.state, flush=True))
    except (nacos_core.ChangeFailed, nacos_core.NeedsPerson) as error:
        sys.exit(f"keep the old password valid: {error}")
    print("the new password is published to all clients")
