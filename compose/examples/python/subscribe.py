"""Follows a lane of a Kubus cluster and prints each change, once and in order. A state file stores
the position, where the program continues after a restart.

  python subscribe.py --credentials FILE --lane pods [--once N] [--state FILE] [--after REVISION]
"""
import argparse
import asyncio

import kubus


async def main() -> None:
    parser = argparse.ArgumentParser(description="follows a lane of a Kubus cluster")
    parser.add_argument("--credentials", required=True)
    parser.add_argument("--lane", default="pods", help="RESOURCE[.GROUP]")
    parser.add_argument("--namespace", default="", help="only this one")
    parser.add_argument("--once", type=int, help="stop after N changes", metavar="N")
    parser.add_argument("--state", help="file that stores the last revision")
    parser.add_argument("--after", type=int, help="start after this revision if there is no state file")
    given = parser.parse_args()
    async with kubus.connect(given.credentials) as cluster:
        feed = cluster.follow(given.lane, namespace=given.namespace, existing=False, after=given.after,
                              position=given.state or f"subscribe-{given.lane}.json")
        printed = 0
        async for event in feed:
            if event.type == "Reset":  # the library has logged the loss
                continue
            name = f"{event.namespace}/{event.name}".lstrip("/")
            print(f"{event.revision}  {event.type}  {name}  by {event.actor}", flush=True)
            if (printed := printed + 1) == given.once:
                return feed.save()


if __name__ == "__main__":
    asyncio.run(main())
