"""The Python library's part in client_requests.sh, which describes it."""
import asyncio
import sys

import kubus


async def print_requests() -> None:
    async with kubus.connect(sys.argv[1]) as cluster:
        async for figures in cluster.requests(namespace=sys.argv[2]):
            for row in figures.rows:
                print(f"{figures.namespace}/{figures.resource}/{figures.name}", figures.node, row.pod or "-", row.last_error,
                      row.statuses[1], row.statuses[3], row.statuses[4], sum(row.latencies), flush=True)


async def print_calls() -> None:
    async with kubus.connect(sys.argv[1]) as cluster:
        async for figures in cluster.calls(namespace=sys.argv[2]):
            for row in figures.rows:
                if row.peer_type == "Service":
                    print(f"{figures.namespace}/{row.workload}", figures.node, row.peer, row.port,
                          row.accepted, row.rejected, row.errors, row.answers, flush=True)


try:
    asyncio.run(print_calls() if sys.argv[3:] else print_requests())
except kubus.Error as error:
    sys.exit(f"{error.reason}: {error}")
