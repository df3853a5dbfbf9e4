"""Set up a team: `python new_team.py shop ann bob`. It prints the first passwords and the token of its pipeline."""

import secrets
import sys

import nacos_core

team, *people = sys.argv[1:]
with nacos_core.connect() as client:
    for person in people:
        password = secrets.token_urlsafe()
        client.users.create(person, password)
        client.roles.grant(team, person)
        print(person, password)

    for namespace in (f"{team}-dev", f"{team}-prod"):
        client.namespaces.create(namespace)
        client.permissions.grant(team, f"{namespace}:*:*", "rw")
    client.namespaces.protect(f"{team}-prod")

    token = client.tokens.create(f"{team}-pipeline", role=team, days=90)
    print(token.name, token.access_token)
