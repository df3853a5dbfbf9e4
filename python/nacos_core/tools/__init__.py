"""Commands with their own arguments: modules with ``main(arguments) -> exit code``. Most connect to a server."""

from typing import Final

TOOLS: Final = {
    "ai": "nacos_core.tools.ai",
    "backup": "nacos_core.tools.backup",
    "cluster": "nacos_core.tools.cluster",
    "completion": "nacos_core.tools.completion",
    "config": "nacos_core.tools.config",
    "dev": "nacos_core.tools.dev",
    "doctor": "nacos_core.tools.doctor",
    "key": "nacos_core.tools.key",
    "migrate": "nacos_core.tools.migrate",
    "namespace": "nacos_core.tools.namespace",
    "naming": "nacos_core.tools.naming",
    "permission": "nacos_core.tools.permission",
    "restore": "nacos_core.tools.restore",
    "review": "nacos_core.tools.review",
    "role": "nacos_core.tools.role",
    "rollout": "nacos_core.tools.rollout",
    "simulate": "nacos_core.simulation.command",
    "tls": "nacos_core.tools.tls",
    "token": "nacos_core.tools.token",
    "user": "nacos_core.tools.user",
    "webhook": "nacos_core.tools.webhook",
}
"""Modules of the commands that have their own arguments."""
SUMMARIES: Final = {
    "serve": "run a node; this is the default",
    "dev": "run a node for development and tests, with its data in memory",
    "config": "read, publish, list, compare, roll back, export and import configurations",
    "rollout": "change a configuration in steps that stop themselves",
    "naming": "register and list instances of services, and watch them",
    "ai": "list, publish and compare MCP servers, agent cards, prompts, skills and agent specs",
    "namespace": "list, add, remove and protect namespaces",
    "review": "list, show, approve and reject the requests for changes of protected namespaces",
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
    "completion": "print the completion script for bash or zsh",
    "simulate": "test a simulated cluster; for developers",
}
"""Summary of each command, in the order of ``--help``."""
