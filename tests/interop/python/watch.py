"""Reads the bucket K through an ordered consumer, and prints its keys. Arguments: URL [DOMAIN]."""
import asyncio
import sys

import nats


async def main(url: str, domain: str | None = None) -> None:
    connection = await nats.connect(url, allow_reconnect=False)
    bucket = await connection.jetstream(domain=domain, timeout=30).key_value("K")
    print(*sorted(await bucket.keys()))
    await connection.close()


asyncio.run(main(*sys.argv[1:]))
