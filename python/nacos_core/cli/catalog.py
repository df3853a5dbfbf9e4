"""The names of the commands, with their modules and summaries. ``main`` of a module is its root."""

from typing import Final

COMPLETION_VARIABLE: Final = "_NACOS_CORE_COMPLETE"
"""With it, a shell asks for completions."""

TOOLS: Final = {
    "access": "nacos_core.cli.accounts.access",
    "ai": "nacos_core.cli.ai.command",
    "backup": "nacos_core.cli.backup.command",
    "bench": "nacos_core.cli.bench.command",
    "changes": "nacos_core.cli.changes.command",
    "cluster": "nacos_core.cli.cluster.command",
    "completion": "nacos_core.cli.completion",
    "config": "nacos_core.cli.config.command",
    "context": "nacos_core.cli.contexts.command",
    "dev": "nacos_core.cli.dev.command",
    "doctor": "nacos_core.cli.doctor",
    "key": "nacos_core.cli.encryption.key",
    "login": "nacos_core.cli.contexts.login",
    "logout": "nacos_core.cli.contexts.logout",
    "migrate": "nacos_core.cli.migrate",
    "namespace": "nacos_core.cli.namespace",
    "naming": "nacos_core.cli.naming.command",
    "permission": "nacos_core.cli.accounts.permission",
    "restore": "nacos_core.cli.backup.restore",
    "role": "nacos_core.cli.accounts.role",
    "run": "nacos_core.cli.agents.run",
    "signing-key": "nacos_core.cli.accounts.signing_key",
    "status": "nacos_core.cli.status",
    "sync": "nacos_core.cli.agents.sync",
    "tls": "nacos_core.cli.encryption.tls",
    "token": "nacos_core.cli.accounts.token",
    "user": "nacos_core.cli.accounts.user",
    "value": "nacos_core.cli.value.command",
    "webhook": "nacos_core.cli.webhook",
}
"""Modules of the commands that have their own arguments."""
WITH_TRIO: Final = frozenset({"bench", "cluster", "dev", "migrate", "restore", "webhook"})
"""The commands that import parts of a node. The others run on asyncio."""
SECTIONS: Final = {
    "every day": {
        "status": "show what needs attention",
        "config": "read, edit, compare, promote, export and import configurations",
        "changes": "list changes; follow, approve, pause or take back one",
        "naming": "register and list instances of services, and watch them",
        "value": "set and list the values and secrets that fill in configurations",
    },
    "start": {
        "serve": "run a node; this is the default",
        "dev": "run a node for development, with its data in memory",
        "login": "log in once, and save the server as a context",
        "context": "list the saved servers, and choose one",
        "logout": "end the login of a context",
    },
    "beside an application": {
        "run": "start a process with its variables, and register it",
        "sync": "keep a file current, and reload the program that reads it",
    },
    "accounts": {
        "user": "list, add and remove users, and change their passwords",
        "role": "list the roles of users, grant and revoke them",
        "permission": "list the permissions of roles, grant and revoke them",
        "token": "list, create and remove access tokens for programs",
        "access": "see who would be refused, and close namespaces one by one",
        "signing-key": "rotate the key that signs the tokens of logins",
    },
    "operation": {
        "namespace": "list, add, remove and protect namespaces",
        "cluster": "list, add and remove members, and transfer leadership",
        "backup": "save a backup of all data of a running server in a file",
        "restore": "restore a backup into a new data folder, or show its content",
        "migrate": "copy the data of a Nacos server, its database or a dump",
        "webhook": "send events to other programs and to chats",
        "ai": "publish and list MCP servers, agents, prompts and skills",
        "doctor": "check why clients cannot use a server, and name the remedy",
        "bench": "measure reads, writes, registrations and pushes",
        "tls": "create certificates for encrypted connections",
        "key": "create and rotate the keys that encrypt the stored data",
        "completion": "print the completion script for bash, zsh or fish",
    },
}
"""Summary of each command, in the groups and the order of ``--help``."""
SUMMARIES: Final = {name: summary for section in SECTIONS.values() for name, summary in section.items()}
