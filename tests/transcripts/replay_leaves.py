#!/usr/bin/env python3
"""Replays the golden transcripts of leaf nodes and hubs in leaf/.

  replay_leaves.py --server build/martlet-server [--backends io_uring,epoll] [NAME...]

leaf/README.md describes the format.
"""
import base64
import contextlib
import hashlib
import os
import re
import socket
import ssl
import sys

import replay_security
import s2_framing
from replay import Fail, to_regex
from security_peer import Peer
from server_process import PATIENCE_SECONDS, free_port

WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"


class LinkPeer(Peer):
    """A connection that can also be compressed."""

    s2 = None

    def begin_s2(self):
        self.s2 = s2_framing.Reader()
        data, self.buf = self.buf, b""
        self.take(data)

    def send(self, data):
        super().send(s2_framing.write(data) if self.s2 else data)

    def take(self, data):
        try:
            super().take(self.s2.feed(data) if self.s2 else data)
        except ValueError as why:
            raise Fail(str(why)) from why


class LeafPlayer(replay_security.Player):
    FOLDER = "leaf"
    PEER = LinkPeer
    DIALLED = ("hub", "hub2")  # the kinds of connections that the server opens

    def __init__(self, transcript, command, certificates, patience):
        super().__init__(transcript, command, certificates, patience)
        self.env.update(leaf_port=free_port(), hub_port=free_port())
        self.env["creds"] = os.path.join(self.made, f"{self.env['port']}.creds")
        self.hubs, self.unordered = {}, {}
        self.expects_ping = any(kind in ("S", "A") and text.startswith("PING") for _, kind, _, text in transcript.items)

    def config(self, name):
        text = super().config(name)
        if self.transcript.is_about_time:
            return text
        # The defaults of one and two seconds would make the machine's load the judge.
        text = re.sub(r"\burls?: ", rf'first_info_timeout: "{PATIENCE_SECONDS}s", \g<0>', re.sub(
            r"\bproxy \{ url: ", rf'proxy {{ timeout: "{PATIENCE_SECONDS}s", url= ', text))
        with_block, count = re.subn(r"(?m)^leafnodes \{.*?\bauthorization \{", rf"\g<0> timeout: {PATIENCE_SECONDS},",
                                    text)
        if count or "{leaf_port}" not in self.transcript.texts.get(name, ""):
            return with_block
        return re.sub(r"\bleafnodes \{", rf"\g<0> authorization {{ timeout: {PATIENCE_SECONDS} }},", text)

    def play(self):
        with open(self.env["creds"], "w", encoding="utf-8") as file:
            file.write(self.transcript.texts.get("creds", ""))
        with contextlib.ExitStack() as stack:
            for kind in set(self.transcript.kinds.values()).intersection(self.DIALLED):
                self.hubs[kind] = stack.enter_context(socket.create_server(("127.0.0.1", self.env[kind + "_port"])))
            super().play()

    def wait(self, peer, done):
        def done_without_pings():
            while not self.expects_ping and peer.buf.startswith(b"PING\r\n"):
                peer.buf = peer.buf.removeprefix(b"PING\r\n")
                peer.send(b"PONG\r\n")
            return done()

        return super().wait(peer, done_without_pings)

    def connect(self, kind):
        if kind not in self.DIALLED:
            return super().connect(kind)
        self.hubs[kind].settimeout(PATIENCE_SECONDS)
        try:
            return self.PEER(sock=self.hubs[kind].accept()[0])
        except TimeoutError:
            raise Fail("expected that the server dials") from None

    def on_c(self, which, text):
        def accept(found):
            return base64.b64encode(hashlib.sha1((self.env[found[1]] + WEBSOCKET_GUID).encode()).digest()).decode()

        super().on_c(which, re.sub(r"\{accept:(\w+)\}", accept, text))

    def on_a(self, which, text):
        """The last line of a run waits for all of it."""
        wanted = self.unordered.setdefault(which, [])
        wanted.append(text)
        following = next((item for item in self.transcript.items if item[0] > self.number), None)
        if following and following[1:3] == ("A", which):
            return
        peer = self.peer(which)

        def first_match():
            matches = ((one, to_regex(one, self.env).match(peer.buf)) for one in wanted)
            return next((pair for pair in matches if pair[1]), None)

        def is_hopeless():
            return all(replay_security.cannot_match(one, peer.buf) for one in wanted)

        while wanted:
            self.wait(peer, lambda: first_match() or is_hopeless())
            self.expect(first_match(), f"one of {wanted}", peer)
            one, found = first_match()
            wanted.remove(one)
            self.bind(found)
            peer.buf = peer.buf[found.end():]

    def on_zip(self, which, _):
        self.peer(which).begin_s2()

    def on_tls(self, which, text):
        if self.transcript.kinds.get(which) not in self.DIALLED:
            super().on_tls(which, text)
            return
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{self.folder}/server.pem", f"{self.folder}/server.key")
        self.peer(which).begin_tls(context, None)


if __name__ == "__main__":
    sys.exit(replay_security.main(LeafPlayer, __doc__))
