#!/usr/bin/env python3
"""Replays the golden transcripts of TLS, WebSocket and the PROXY protocol in security/.

  replay_security.py --server build/martlet-server [--backends io_uring,epoll] [NAME...]

security/README.md describes the format.
"""
import argparse
import functools
import glob
import hashlib
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(os.path.dirname(HERE))
sys.path.append(os.path.join(HERE, "..", "..", "tools"))
import probe_io_uring  # noqa: E402  (found by the lines above)
import verdicts  # noqa: E402
from check_transcripts import HALVES, read_pending, read_timed  # noqa: E402
from replay import Fail, cannot_match, escape, expand, match_json, to_regex  # noqa: E402
from security_peer import OPCODES, Peer, deflated, frame, make_certificates  # noqa: E402
from server_process import PATIENCE_SECONDS, Server, free_port  # noqa: E402

LINE = re.compile(r"^(C|S|N|OPEN|CLOSE|PAUSE|SIGNAL|RELOAD|TIMEOUT|SKIP|TLS|WS|LOG|HTTP|F|W|V|E|ALERT|CHECK|REFUSE|PKI"
                  r"|A|ZIP)(\d*)(?::(?: (.*))?)?$")
NOISE = "".join(hashlib.sha256(b"%d" % i).hexdigest() for i in range(250))  # packs to half


def match_tree(want, got, env):
    """match_json at any depth: what is wrong, or None."""
    if isinstance(want, dict) and isinstance(got, dict):
        pairs = [(key, value, got) for key, value in want.items()]
    elif isinstance(want, list) and isinstance(got, list):
        if len(want) != len(got):
            return f"{len(got)} elements, not {len(want)}: {got!r}"
        pairs = [(i, value, dict(enumerate(got))) for i, value in enumerate(want)]
    else:
        return None if want == got else f"{got!r}, not {want!r}"
    for key, value, holder in pairs:
        deep = isinstance(value, (dict, list)) and key in holder
        wrong = match_tree(value, holder[key], env) if deep else match_json({key: value}, holder, env)
        if wrong:
            return f"{key}: {wrong}" if deep else wrong
    return None


class Transcript:
    def __init__(self, path):
        self.name, self.texts, self.args, self.items, self.kinds = os.path.basename(path), {}, "", [], {}
        with open(path, encoding="utf-8") as file:
            for number, line in enumerate(file.read().splitlines(), 1):
                comment = re.match(r"#\s*(conf\d*|creds|args|conn(\d+)):\s?(.*)$", line)
                if comment and comment[2]:
                    self.kinds[int(comment[2])] = comment[3].split()[0]
                elif comment and comment[1] == "args":
                    self.args = comment[3]
                elif comment:
                    self.texts[comment[1]] = self.texts.get(comment[1], "") + comment[3] + "\n"
                elif line.strip() and not line.startswith("#"):
                    item = LINE.match(line)
                    if not item:
                        raise SyntaxError(f"{path}:{number}: {line!r}")
                    self.items.append((number, item[1], int(item[2] or 1), item[3] or ""))
        said = "\n".join([*self.texts.values(), *(text for *_, text in self.items)])
        self.is_about_time = "timeout" in said or path in read_timed()


class Player:
    """One transcript against one server: a method for each kind of line."""

    FOLDER = "security"
    PEER = Peer

    def __init__(self, transcript, command, certificates, patience):
        self.transcript, self.command, self.patience = transcript, command, patience
        self.made = certificates["pki"]
        self.env = {**certificates, "noise": NOISE, "host": "127.0.0.1"}
        for name in ("port", "ws_port", "http_port", "cluster_port", "hub2_port", "mqtt_port"):
            self.env[name] = free_port()
        self.folder = self.made
        if any(kind == "PKI" for _, kind, *_ in transcript.items):  # it exchanges certificates
            self.folder = shutil.copytree(self.made, f"{self.made}-{self.env['port']}")
        self.env["pki"] = self.folder
        self.peers, self.all_peers, self.server = {}, [], None

    def fill_in(self, text):
        return re.sub(r"\{(\w+)\}", lambda m: str(self.env.get(m[1], m[0])), text)

    def config(self, name):
        text = self.fill_in(self.transcript.texts.get(name, ""))
        if self.transcript.is_about_time:
            return text
        # The default of two seconds would make the machine's load the judge of every handshake.
        return re.sub(r"\btls:? \{", rf"\g<0> timeout: {PATIENCE_SECONDS},", text)

    def play(self):
        try:
            self.server = Server(self.command, self.fill_in(self.transcript.args).split(), port=self.env["port"],
                                 config=self.config("conf"))
            if any("state=closed" in text for *_, text in self.transcript.items):
                Peer(self.env["port"]).sock.close()  # the recorder looked first whether somebody listens
            for number, kind, which, text in self.transcript.items:
                self.number, self.end = number, time.monotonic() + self.patience
                try:
                    getattr(self, "on_" + kind.lower())(which, text)
                except Fail as why:
                    raise Fail(f"line {number}: {why}{self.reasons()}") from why
            time.sleep(0.05)
            for peer in self.peers.values():
                while peer.fill(0):
                    pass
                peer.buf = peer.buf.removesuffix(b"PING\r\n")  # due after two seconds
                self.expect(not peer.buf, "nothing more", peer)
            self.expect(not any(peer.controls for peer in self.all_peers), "no more control frames")
        except RuntimeError as why:  # the server did not start
            raise Fail(str(why)) from why
        finally:
            for peer in self.all_peers:
                peer.sock.close()
            if self.server:
                self.server.stop()
            if self.folder != self.made:
                shutil.rmtree(self.folder, ignore_errors=True)

    def reasons(self):
        """Why a TLS connection has ended is not among the bytes received, but in an alert or in the log."""
        alerts = [peer.alert for peer in self.all_peers if peer.alert]
        return "".join(f"\n      {line}" for line in alerts + self.server.log().splitlines()[-5:])

    @staticmethod
    def expect(condition, what, peer=None):
        if not condition:
            seen = "" if peer is None else f"\n      received: {escape(peer.buf[:1500])}{' <EOF>' if peer.eof else ''}"
            raise Fail(f"expected {what[:300]}{seen}")

    def left(self):
        return self.end - time.monotonic()

    def peer(self, which):
        return self.peers.get(which) or self.on_open(which, "")

    def wait(self, peer, done):
        """Reads until `done()` says something, or nothing more comes in time; returns what it says."""
        while not (result := done()) and not peer.eof and self.left() > 0:
            peer.fill(self.left())
        return result

    # Connections.

    def connect(self, kind):
        return self.PEER(self.env[{"client": "port", "route": "cluster_port"}.get(kind, kind + "_port")])

    def on_open(self, which, _):
        self.peers[which] = self.connect(self.transcript.kinds.get(which, "client"))
        self.all_peers.append(self.peers[which])
        return self.peers[which]

    def on_close(self, which, _):
        self.peer(which).sock.close()
        del self.peers[which]

    def on_c(self, which, text):
        self.peer(which).send(expand(text, self.env))

    def on_s(self, which, text):
        peer = self.peer(which)
        if text == "<EOF>":
            self.wait(peer, lambda: peer.buf)
            return self.expect(peer.eof and not peer.buf, "the end", peer)
        info = re.match(r"(INFO|CONNECT) (\{.*\}) ?\\r\\n$", text)
        if info:
            return self.take_info(peer, *info.groups())
        pattern = to_regex(text, self.env)
        self.wait(peer, lambda: pattern.match(peer.buf) or cannot_match(text, peer.buf))
        found = pattern.match(peer.buf)
        self.expect(found, text, peer)
        self.bind(found)
        peer.buf = peer.buf[found.end():]

    def bind(self, found):
        self.env.update((name, value if isinstance(value, str) else value.decode("latin1"))
                        for name, value in found.groupdict().items() if name != "any")

    def take_info(self, peer, verb, want):
        self.wait(peer, lambda: b"\r\n" in peer.buf)
        line, end, rest = peer.buf.partition(b"\r\n")
        told = re.match(verb.encode() + rb"[ \t]+(\{.*\})[ \t]*$", line, re.S)
        self.expect(end and told, verb, peer)
        if want != "{...}":
            wrong = match_tree(self.read_json(want), json.loads(told[1]), self.env)
            self.expect(not wrong, f"{want}: {wrong}", peer)
        peer.buf = rest

    def read_json(self, text):
        return json.loads(re.sub(r"(?<=:)\{([a-z0-9_]+)\}", lambda m: str(self.env[m[1]]), text))

    def on_skip(self, which, text):
        peer, pattern = self.peer(which), to_regex(text, self.env)
        while not pattern.match(peer.buf):
            self.expect(self.wait(peer, lambda: b"\r\n" in peer.buf), text, peer)
            if not pattern.match(peer.buf):
                peer.buf = peer.buf.partition(b"\r\n")[2]
        found = pattern.match(peer.buf)
        self.bind(found)
        peer.buf = peer.buf[found.end():]

    def on_e(self, which, text):
        peer = self.peer(which)
        self.wait(peer, lambda: False)
        found = to_regex(text, self.env).match(peer.buf)
        peer.buf = peer.buf[found.end():] if found else peer.buf

    def on_n(self, which, text):
        peer, self.end = self.peer(which), time.monotonic() + int(text or 150) / 1000
        self.wait(peer, lambda: peer.buf)
        self.expect(not peer.buf and not peer.eof, "silence", peer)

    # WebSocket.

    def on_ws(self, which, text):
        self.peer(which).begin_frames(text.strip() != "unmasked")

    def on_f(self, which, text):
        peer, (head, _, body) = self.peer(which), text.partition(" ")
        op, *flags = head.split(",")
        data = expand(body, self.env)
        bits = sum({"rsv1": 64, "rsv2": 32, "zip": 64}.get(flag, 0) for flag in flags)
        if "zip" in flags:
            data = deflated(data)
        if "half" in flags:
            data, peer.rest = data[:len(data) // 2], data[len(data) // 2:]
            flags.append("more")
        if op == "rest":
            op, data = "cont", peer.rest
        size = [int(flag[5:]) for flag in flags if flag.startswith("size=")]
        whole = frame(OPCODES[op] if op in OPCODES else int(op[2:]), data, bits | (0 if "more" in flags else 128),
                      "unmasked" not in flags, 2 if "len16" in flags else 8 if "len64" in flags else None,
                      size[0] if size else None)
        if "split" not in flags:
            return peer.put(whole)
        for byte in whole:
            peer.put(bytes([byte]))
            time.sleep(0.003)

    def on_w(self, which, text):
        peer, optional = self.peer(which), text.startswith("? ")
        text = text[2:] if optional else text
        if not self.wait(peer, lambda: peer.controls):
            return self.expect(optional and peer.eof, text, peer)
        told = peer.take_control()
        self.expect(told == text or to_regex(text, self.env).fullmatch(told.encode()), f"{text}, not {told}", peer)

    def on_v(self, which, text):
        peer = self.peer(which)
        for part in text.split(";"):
            self.expect(self.wait(peer, lambda: peer.shapes), "a data frame", peer)
            shape = peer.shapes.pop(0)
            for name, value in (word.split("=") for word in part.split()):
                good = shape[name] <= int(value[1:]) if value[0] == "<" else \
                    shape[name] >= int(value[1:]) if value[0] == ">" else shape[name] == int(value)
                self.expect(good, f"{part}, not {shape}")

    # TLS.

    def on_tls(self, which, text):
        wishes = dict(word.partition("=")[::2] for word in text.split())
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.load_verify_locations(f"{self.folder}/{wishes.get('ca', 'ca')}.pem")
        if "max" in wishes:
            context.maximum_version = {"1.1": ssl.TLSVersion.TLSv1_1, "1.2": ssl.TLSVersion.TLSv1_2}[wishes["max"]]
            if wishes["max"] == "1.1":
                context.minimum_version = ssl.TLSVersion.TLSv1
                context.set_ciphers("ALL:@SECLEVEL=0")
        if "ciphers" in wishes:
            context.set_ciphers(wishes["ciphers"])
        if "cert" in wishes:
            context.load_cert_chain(f"{self.folder}/{wishes['cert']}.pem", f"{self.folder}/{wishes['cert']}.key")
        host = wishes.get("sni", "localhost")
        if "early" in wishes:  # among many threads, Python can need longer for a hello than the server waits
            self.server.signal(signal.SIGSTOP)
            try:
                self.peer(which).send_hello(context, host)
            finally:
                self.server.signal(signal.SIGCONT)
        peer = self.peer(which)  # connects only now: loading certificates would use up the handshake's timeout
        try:
            peer.begin_tls(context, host)
        except OSError as why:
            self.expect("fail" in wishes and wishes["fail"].lower() in str(why).lower(), f"a handshake, not {why}")
            peer.eof = True
            return
        self.expect("fail" not in wishes, "no handshake")
        subject = dict(part[0] for part in peer.sock.getpeercert()["subject"])
        told = {"version": peer.sock.version(), "cipher": peer.sock.cipher()[0], "cn": subject.get("commonName")}
        for name in told.keys() & wishes.keys():
            self.expect(told[name] == wishes[name], f"{name} {wishes[name]}, not {told[name]}")

    def on_alert(self, which, text):
        peer = self.peer(which)
        self.wait(peer, lambda: peer.buf)
        self.expect(not peer.buf and peer.alert and text.lower() in peer.alert.lower(), f"{text}, not {peer.alert!r}",
                    peer)

    def on_pki(self, _, text):
        name, other = text.split()
        for ending in (".pem", ".key"):
            shutil.copy(f"{self.made}/{other}{ending}", f"{self.folder}/{name}{ending}")

    # The server.

    def on_pause(self, _, text):
        time.sleep(int(text) / 1000)

    def on_timeout(self, _, text):
        self.patience = int(text) / 1000

    def on_signal(self, _, text):
        self.server.signal(getattr(signal, "SIG" + text.strip()))

    def on_reload(self, _, text):
        self.server.reload(self.config(text.strip() or "conf2"))

    def on_log(self, _, text):
        pattern = re.compile(to_regex(text, self.env).pattern.decode("latin1"))
        while not (found := pattern.search(self.server.log())):
            self.expect(self.left() > 0, f"the log line {text}\n      {self.server.log()[-1500:]}")
            time.sleep(0.03)
        self.bind(found)

    def on_http(self, _, text):
        path, want = text.split(" ", 1)
        self.server.monitor_port = self.env["http_port"]
        while wrong := match_tree(self.read_json(want), told := self.server.json(path), self.env):
            self.expect(self.left() > 0, f"{path}: {wrong}\n      {json.dumps(told)[:1500]}")
            time.sleep(0.05)

    def run_with(self, text, *flags):
        name, _, want = text.partition(" ")
        path = os.path.join(self.server.dir, name + ".conf")
        with open(path, "w", encoding="utf-8") as file:
            file.write(self.config(name))
        try:
            done = subprocess.run([*self.command, "-c", path, *flags], stdout=subprocess.PIPE, text=True, check=False,
                                  stderr=subprocess.STDOUT, cwd=self.server.dir, timeout=self.patience)
        except subprocess.TimeoutExpired:
            raise Fail(f"the server started in spite of {want}") from None
        said = re.search(to_regex(want, dict(self.env)).pattern.decode("latin1"), done.stdout)
        self.expect(said and (done.returncode == 0) == ("is valid" in want),
                    f"{want}\n      status {done.returncode}: {done.stdout[-600:]}")

    def on_check(self, _, text):
        self.run_with(text, "-t")

    def on_refuse(self, _, text):
        self.run_with(text, "-a", "127.0.0.1", "-p", str(free_port()))


def play(player, transcript, command, certificates, patience):
    """The first difference, or ""."""
    try:
        player(transcript, command, certificates, patience).play()
        return ""
    except (Fail, OSError) as why:
        return str(why) or repr(why)


def main(player=Player, usage=__doc__):
    parser = argparse.ArgumentParser(description=usage, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", help="those that begin so; else all that are not in pending.txt")
    parser.add_argument("--server", required=True, help="server command")
    parser.add_argument("--backends", default="io_uring,epoll")
    parser.add_argument("--half", choices=HALVES, default="both", help="only every second transcript")
    verdicts.add_arguments(parser)
    options = parser.parse_args()
    everything = sorted(glob.glob(os.path.join(HERE, player.FOLDER, "[0-9]*.txt")))
    pending = read_pending(os.path.join(HERE, player.FOLDER, "pending.txt"))
    if options.names:
        chosen = [path for path in everything if os.path.basename(path).startswith(tuple(options.names))]
    else:
        chosen = [path for path in everything if os.path.basename(path) not in pending]
    timed = read_timed()
    chosen = [path for path in chosen[HALVES[options.half]] if verdicts.is_chosen(path in timed, options)]
    certificates = make_certificates()
    program, *flags = options.server.split()
    command = [os.path.abspath(program), *flags]
    cases, skipped = [], 0
    for backend in options.backends.split(","):
        flags = ["--io_backend", backend] if backend else []  # nats-server has no such flag
        if backend == "io_uring" and (reason := probe_io_uring.refusal()):
            print(f"SKIP io_uring: {reason}")
            skipped += len(chosen)
            continue
        for path in chosen:
            once = functools.partial(play, player, Transcript(path), [*command, *flags], certificates)
            cases.append(verdicts.Case(f"{backend}: {os.path.basename(path)}", path in timed, once))
    counts = verdicts.judge_all(cases, options)
    if not options.names:
        print(f"PENDING {len(pending)} of {len(everything)} transcripts wait for features, see {player.FOLDER}/pending.txt")
    return verdicts.close(counts, skipped)


if __name__ == "__main__":
    sys.exit(main())
