"""The commands. Each parses its options, calls the public client, and prints. ``main`` of a module is its root."""

from typing import Final

COMPLETION_VARIABLE: Final = "_NACOS_CORE_COMPLETE"
"""With it, a shell asks for completions."""

TOOLS: Final = {
    "ai": "nacos_core.tools.ai.command",
    "backup": "nacos_core.tools.backup.command",
    "changes": "nacos_core.tools.changes.command",
    "cluster": "nacos_core.tools.cluster.command",
    "completion": "nacos_core.tools.completion",
    "config": "nacos_core.tools.config.command",
    "dev": "nacos_core.tools.dev.command",
    "doctor": "nacos_core.tools.doctor",
    "key": "nacos_core.tools.encryption.key",
    "migrate": "nacos_core.tools.migrate",
    "namespace": "nacos_core.tools.namespace",
    "naming": "nacos_core.tools.naming.command",
    "permission": "nacos_core.tools.accounts.permission",
    "restore": "nacos_core.tools.backup.restore",
    "review": "nacos_core.tools.changes.review",
    "role": "nacos_core.tools.accounts.role",
    "rollout": "nacos_core.tools.changes.rollout",
    "simulate": "nacos_core.tools.simulate",
    "tls": "nacos_core.tools.encryption.tls",
    "token": "nacos_core.tools.accounts.token",
    "user": "nacos_core.tools.accounts.user",
    "value": "nacos_core.tools.value.command",
    "webhook": "nacos_core.tools.webhook",
}
"""Modules of the commands that have their own arguments."""
SUMMARIES: Final = {
    "serve": "run a node; this is the default",
    "dev": "run a node for development and tests, with its data in memory",
    "config": "read, publish, list, compare, roll back, export and import configurations",
    "changes": "list changes and who has them; follow, approve, pause or take back one",
    "value": "set and list named values and secrets, which fill in configurations",
    "naming": "register and list instances of services, and watch them",
    "ai": "list, publish and compare MCP servers, agent cards, prompts, skills and agent specs",
    "namespace": "list, add, remove and protect namespaces",
    "user": "list, add and remove users, and change their passwords",
    "role": "list the roles of users, grant and revoke them",
    "permission": "list the permissions of roles, grant and revoke them",
    "token": "list, create and remove access tokens for scrapers and pipelines",
    "webhook": "send events to other programs and to chats",
    "migrate": "copy the data of a Nacos server, its database or a dump to a running server",
    "tls": "create certificates for encrypted connections",
    "key": "create and rotate the keys that encrypt the stored data",
    "cluster": "list, add and remove members of a cluster, and transfer leadership",
    "backup": "save a backup of all data of a running server in a file",
    "restore": "restore a backup into a new data folder, or show its content",
    "doctor": "check why clients cannot use a server, and name the remedy",
    "completion": "print the completion script for bash, zsh or fish",
    "simulate": "test a simulated cluster; for developers",
}
"""Summary of each command, in the order of ``--help``. Older names have none."""
