"""Uses a replay in the way that its argument names. client_replays.sh runs it with `kubus replay --run`."""
import asyncio
import sys

import kubus


async def two_feeds(cluster: kubus.Cluster) -> None:
    async def count(kind: str) -> int:
        return len([event async for event in cluster.follow(kind, namespace="shop", existing=False)])

    print(*await asyncio.gather(count("configmaps"), count("secrets")))


async def old_values(cluster: kubus.Cluster) -> None:
    async for event in cluster.follow("configmaps", namespace="shop", name="a"):
        if event.type == "Modified":
            print(*[f"{change.before} to {change.after}" for change in await cluster.changes(event)])


async def secret(cluster: kubus.Cluster) -> None:
    async for event in cluster.follow("secrets", namespace="shop"):
        print(event.object, await cluster.get("secrets", event.name, namespace="shop"))


async def write(cluster: kubus.Cluster) -> None:
    await cluster.delete("configmaps", "a", namespace="shop")


async def main() -> None:
    async with kubus.connect("absent.json") as cluster:
        await globals()[sys.argv[1]](cluster)


asyncio.run(main())
