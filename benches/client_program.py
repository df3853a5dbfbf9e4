"""The application that benches/client.py measures. It prints its clocks and its memory after each step.

Arguments: `core` or `sdk`, the address of the server, and a folder for the files of the SDK.
"""

import asyncio
import json
import os
import sys
import time
from typing import Any

DATA_ID, GROUP, SERVICE = "app.txt", "DEFAULT_GROUP", "orders"
READS_COUNT = 300
PUSHES_COUNT = 8


def report(**fields: int) -> None:
    clocks = {"at": time.monotonic(), "cpu": time.process_time()}
    with open("/proc/self/statm") as sizes:
        mib = int(sizes.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 2**20
    print(json.dumps(clocks | {"mib": mib} | fields), flush=True)


def report_instances(instances: Any) -> None:
    report(count=len(instances), change=max(int(each.metadata.get("change", 0)) for each in instances))


async def measure_reads(read: Any) -> None:
    assert await read()
    report()
    for _ in range(READS_COUNT):
        assert await read()
    report()


async def run_core(server: str) -> None:
    import nacos_core

    async with nacos_core.open_client(server) as client:
        await measure_reads(lambda: client.config.get(DATA_ID))
        async with client.naming.subscribe(SERVICE) as changes:
            async for service in changes:
                report_instances(service.hosts)


async def run_sdk(server: str, folder: str) -> None:
    from v2 import nacos

    settings = nacos.ClientConfigBuilder().server_address(server).log_dir(f"{folder}/logs").build()
    settings.set_cache_dir(f"{folder}/cache-{os.getpid()}")
    settings.disable_use_config_cache = True  # or reads would not reach the server
    config = await nacos.NacosConfigService.create_config_service(settings)
    await measure_reads(lambda: config.get_config(nacos.ConfigParam(data_id=DATA_ID, group=GROUP)))

    async def changed(instances: Any) -> None:
        report_instances(instances)

    naming = await nacos.NacosNamingService.create_naming_service(settings)
    await naming.subscribe(nacos.SubscribeServiceParam(service_name=SERVICE, subscribe_callback=changed))
    await asyncio.Event().wait()


if __name__ == "__main__":
    kind, server, folder = sys.argv[1:]
    asyncio.run(run_core(server) if kind == "core" else run_sdk(server, folder))
