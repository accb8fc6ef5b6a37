"""The Python library's part in client_replays.sh, which describes it."""
import asyncio
import sys

import kubus


async def main(credentials: str, replay: str, kind: str, position: str) -> None:
    async with kubus.connect(credentials, replay=replay) as cluster:
        async for event in cluster.follow(kind, namespace="shop", position=position):
            print(event.type, event.name, flush=True)


try:
    asyncio.run(main(*sys.argv[1:]))
except kubus.Error as error:
    sys.exit(f"{error.reason}: {error}")
