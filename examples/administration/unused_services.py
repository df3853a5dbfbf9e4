"""Report the services of some groups that no client is known to use: `python unused_services.py prod DEFAULT_GROUP`."""

import sys

import nacos_core

namespace, *groups = sys.argv[1:]
with nacos_core.connect(namespace=namespace) as client:
    for group in groups:
        for service in client.naming.names(group=group):
            found = client.naming.callers(service, group=group)
            if found.missing_members:
                sys.exit(f"cannot tell: no answer from {', '.join(found.missing_members)}")
            if not (found.callers or found.hidden_count or found.last_read_at):
                print(f"{group}/{service} has had no caller since {found.complete_from:%Y-%m-%d %H:%M} UTC")
