"""The Python library's part in client_requests.sh, which describes it."""
import asyncio
import sys

import kubus


async def main() -> None:
    async with kubus.connect(sys.argv[1]) as cluster:
        async for figures in cluster.requests(namespace=sys.argv[2]):
            for row in figures.rows:
                print(f"{figures.namespace}/{figures.resource}/{figures.name}", figures.node, row.pod or "-", row.last_error,
                      row.statuses[1], row.statuses[3], row.statuses[4], sum(row.latencies), flush=True)


try:
    asyncio.run(main())
except kubus.Error as error:
    sys.exit(f"{error.reason}: {error}")
