"""`echo.py URL CA`: answers requests to echo.python with their body, and never reconnects."""
import asyncio
import ssl
import sys

import nats
from nats.aio.msg import Msg


async def main() -> None:
    connection = await nats.connect(sys.argv[1], tls=ssl.create_default_context(cafile=sys.argv[2]),
                                    allow_reconnect=False, connect_timeout=30)

    async def answer(message: Msg) -> None:
        await message.respond(message.data)

    await connection.subscribe("echo.python", cb=answer)
    await asyncio.Future()


asyncio.run(main())
