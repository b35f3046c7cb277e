"""Checked load from connections that must not end, with nats.py. See ../README.md for what it prints."""

import asyncio
import contextlib
import functools
import json
import os
import sys

import nats

TIMEOUT = 30
TICK = 0.01
BURST = 3
WINDOW = 500  # messages of a flow that may be on their way


def fail(why):
    print("error:", why, file=sys.stderr, flush=True)
    os._exit(1)


async def dial(url):
    async def closed():
        fail(f"disconnected from {url}")

    async def error(why):
        fail(repr(why))

    return await nats.connect(url, allow_reconnect=False, connect_timeout=TIMEOUT, closed_cb=closed, error_cb=error)


def body(number):
    """Sometimes larger than the buffers of a connection, so that an upgrade finds a part of it."""
    return b"%d " % number + bytes([ord("a") + number % 26]) * (number * 37 % 200 if number % 500 else 100_000)


class Flow:
    """A series of numbered messages, each of which one receiver should get."""

    def __init__(self, subject):
        self.subject = subject
        self.sent = self.duplicated = self.reordered = self.retried = 0
        self.complete = 0  # all numbers up to this one have come
        self.early = set()
        self.last = {}  # by receiver

    async def came(self, receiver, message):
        number = int(message.data.partition(b" ")[0])
        if message.data != body(number):
            fail(f"{self.subject}: a damaged message: {message.data[:40]}")
        if number <= self.complete or number in self.early:
            self.duplicated += 1
            return
        self.reordered += number < self.last.get(receiver, 0)
        self.last[receiver] = number
        self.early.add(number)
        while self.complete + 1 in self.early:
            self.complete += 1
            self.early.remove(self.complete)

    async def run(self, count, send):
        while True:
            await asyncio.sleep(TICK)
            for _ in range(count if self.sent - self.complete < WINDOW else 0):
                self.sent += 1
                try:
                    await send(self.sent)
                except nats.errors.Error as why:
                    fail(f"{self.subject}: {self.sent}: {why!r}")

    async def subscribe(self, queue, *receivers):
        async def received(receiver, message):
            await self.came(receiver, message)
            if message.reply:
                await message.respond(message.data)

        for receiver, nc in enumerate(receivers):
            await nc.subscribe(self.subject, queue, functools.partial(received, receiver))
            await nc.flush(TIMEOUT)
            await nc.flush(TIMEOUT)  # the first one's PING goes out ahead of what waits in the buffer

    async def publish(self, nc):
        await self.run(BURST, lambda number: nc.publish(self.subject, body(number)))

    async def request(self, nc):
        async def ask(number):
            if (await nc.request(self.subject, body(number), TIMEOUT)).data != body(number):
                fail(f"{self.subject}: a wrong reply to {number}")

        await self.run(1, ask)

    async def store(self, publisher, reader, stream, retries):
        """Publishes to a stream, whose consumer C pushes."""
        js = publisher.jetstream(timeout=1 if retries else TIMEOUT)

        async def send(number):
            while True:
                with contextlib.suppress(*[nats.errors.Error] if retries else []):
                    ack = await js.publish(self.subject, body(number), headers={"Nats-Msg-Id": str(number)})
                    break
                self.retried += 1
                await asyncio.sleep(5 * TICK)
            if ack.seq != number:
                fail(f"{self.subject}: {number} was stored as {ack.seq}")

        await reader.jetstream(timeout=TIMEOUT).subscribe(
            self.subject, stream=stream, durable="C", cb=functools.partial(self.came, 0))
        await self.run(1, send)


async def await_interest(source, target):
    """Until the server of `source` knows all subscriptions that the server of `target` has had so far."""
    async def answer(message):
        await message.respond(b"")

    subject = target.new_inbox()
    await target.subscribe(subject, cb=answer)
    while True:
        with contextlib.suppress(nats.errors.NoRespondersError, nats.errors.TimeoutError):
            return await source.request(subject, b"", 1)
        await asyncio.sleep(TICK)


async def report(flows):
    """Waits until each flow has delivered all that it has sent, and some more."""
    goals = {flow: flow.sent + BURST for flow in flows.values()}
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(TIMEOUT):
            while any(flow.complete < goal for flow, goal in goals.items()):
                await asyncio.sleep(TICK)
    return {kind: {"missing": max(0, goals[flow] - flow.complete),
                   **{key: getattr(flow, key) for key in ("sent", "complete", "duplicated", "reordered", "retried")}}
            for kind, flow in flows.items()}


async def main(name, near, far, mode):
    flows = {kind: Flow(f"{name}.{kind}") for kind in ("near", "far", "queue", "requests", "file", "memory")}
    sender, here, there = await dial(near), await dial(near), await dial(far)
    await flows["near"].subscribe("", here)
    await flows["far"].subscribe("", there)
    await flows["queue"].subscribe("workers", here, there)
    await flows["requests"].subscribe("", there)
    await await_interest(sender, there)
    senders = asyncio.gather(
        *(flows[kind].publish(sender) for kind in ("near", "far", "queue")), flows["requests"].request(sender),
        *[flows[kind].store(await dial(near), there, f"{name}_{kind}", mode == "retry") for kind in ("file", "memory")])
    senders.add_done_callback(lambda ended: fail(repr(ended.exception())))
    number = 0
    while await asyncio.to_thread(sys.stdin.readline):
        number += 1
        print("report", number, json.dumps(await report(flows)), flush=True)
    os._exit(0)


if len(sys.argv) != 5:
    sys.exit("usage: steady.py NAME NEAR_URL FAR_URL once|retry")
asyncio.run(main(*sys.argv[1:]))
