"""Runs any test with several stream shards or an encrypted store, by adding to its servers' configuration.

The options `--stream-shards N` and `--store-key` ask for it. For programs without them, and for a whole
`tools/test`, there are the variables MARTLET_STREAM_SHARDS and MARTLET_STORE_KEY, which holds the key.
"""
import json
import os
import re
from collections.abc import Callable, Sequence

# Strings and comments are tokens so that their braces do not count.
TOKEN = re.compile(r"""(?P<key>(?<![^\s,;])"?jetstream"?[\s:=]*(?:(?P<block>\{)|(?P<on>(?:true|enabled?)\b)))"""
                   r"""|"(?:\\.|[^"\\])*"|'[^']*'|(?<!\S)(?:\#|//).*|[{}]""", re.IGNORECASE)


def add_options(add: Callable[..., object]) -> None:
    """`add` is add_argument of argparse, or addoption of pytest."""
    add("--stream-shards", type=int, metavar="N", help="for every Martlet with JetStream")
    add("--store-key", action="store_true", help="encrypts the stores of these servers")


def choose(stream_shards: int | None, store_key: bool) -> None:
    """Holds for all configurations that are written from now on, also by child processes."""
    if stream_shards:
        os.environ["MARTLET_STREAM_SHARDS"] = str(stream_shards)
    if store_key:
        os.environ["MARTLET_STORE_KEY"] = "a key for tests"


def stream_shards() -> int:
    return int(os.environ.get("MARTLET_STREAM_SHARDS") or 1)


def vary(config: str | None, words: Sequence[str]) -> str | None:
    """The configuration for a server with this command line. What a test sets itself comes later, so it counts."""
    key = os.environ.get("MARTLET_STORE_KEY")
    settings = f"shards: {stream_shards()}, " if stream_shards() != 1 else ""
    settings += f"key: {json.dumps(key, ensure_ascii=False)}, " if key else ""
    flags = {word.lstrip("-") for word in words if word.startswith("-")}
    is_reference = any(os.path.basename(word) == "nats-server" for word in words)
    if not settings or is_reference or flags & {"c", "config"}:
        return config
    text, depth = config or "", 0
    for token in TOKEN.finditer(text):
        if token["key"] and depth == 0:  # deeper ones belong to accounts
            return f"{text[:token.start()]}jetstream {{ {settings}{'}' if token['on'] else ''}{text[token.end():]}"
        depth += 1 if token["block"] else {"{": 1, "}": -1}.get(token[0], 0)
    return f"{text}\njetstream {{ {settings}}}" if flags & {"js", "jetstream"} else config
