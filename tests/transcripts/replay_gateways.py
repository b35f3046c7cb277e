#!/usr/bin/env python3
"""Replays the golden transcripts of gateways in gateway/.

  replay_gateways.py --server build/martlet-server [--backends io_uring,epoll] [NAME...]

gateway/README.md describes the format.
"""
import base64
import json
import re
import sys

import replay_security
from replay import Fail
from replay_leaves import LeafPlayer, LinkPeer
from server_process import PATIENCE_SECONDS, free_port

BEGIN, COMPLETE = 2, 3  # the commands around the first interest of an account
SYSTEM = re.compile(rb"(RS[+-]|[RH]MSG) (\S+ )?\$SYS[ .]")


class GatewayPeer(LinkPeer):
    """Passes on whole operations, except those whose number and order a server may choose."""

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.unread, self.commands = b"", {}  # the last command of each account

    def take(self, data):
        self.unread += data
        while (end := self.unread.find(b"\r\n") + 2) > 1:
            line = self.unread[:end]
            if re.match(rb"[RH]?MSG ", line):
                end += int(line.split()[-1]) + 2
            if len(self.unread) < end:
                return
            operation, self.unread = self.unread[:end], self.unread[end:]
            if self.is_shown(line):
                super().take(operation)

    def is_shown(self, line):
        verb, *words = line.split()
        if verb == b"PING":
            self.send(b"PONG\r\n")
            return False
        if verb == b"INFO" and (info := json.loads(line[5:])).get("gateway_cmd") in (BEGIN, COMPLETE):
            account, command = base64.b64decode(info["gateway_cmd_payload"]), info["gateway_cmd"]
            if info["gateway"] != "A" or self.commands.get(account) != {BEGIN: None, COMPLETE: BEGIN}[command]:
                raise Fail(f"a command out of place: {line}")
            self.commands[account] = command
            return False
        if verb == b"RS+" and len(words) == 2 and words[0] not in self.commands:
            raise Fail(f"nats-server would drop {line}, which precedes command {BEGIN} of its account")
        return verb not in (b"A+", b"A-") and not SYSTEM.match(line)


class GatewayPlayer(LeafPlayer):
    FOLDER = "gateway"
    PEER = GatewayPeer
    DIALLED = ("remote", "remote2")

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.env.update({kind + "_port": free_port() for kind in ("gateway", *self.DIALLED)})

    def config(self, name):
        text = replay_security.Player.config(self, name)
        if "timeout" in self.transcript.texts.get(name, ""):
            return text
        # The default of two seconds would make the machine's load the judge.
        patience = f"timeout: {PATIENCE_SECONDS}"
        with_block, count = re.subn(r"(?m)^gateway \{.*?\bauthorization \{", rf"\g<0> {patience},", text)
        return with_block if count else re.sub(r"(?m)^gateway \{", rf"\g<0> authorization {{ {patience} }},", text)

    def on_s(self, which, text):
        super().on_s(which, text)
        if text == r"PONG\r\n" or text.startswith("RS-"):
            peer = self.peer(which)
            self.expect(self.wait(peer, lambda: BEGIN not in peer.commands.values()), f"command {COMPLETE}", peer)


if __name__ == "__main__":
    sys.exit(replay_security.main(GatewayPlayer, __doc__))
