"""`secure.py FILE`: logs in by each line of the file, as ../README.md describes."""

import asyncio
import ssl
import sys

import nats

WAIT = 10


async def try_login(login):
    options = {"allow_reconnect": False, "connect_timeout": WAIT, "max_reconnect_attempts": 0}
    for name in ("user", "password", "token"):
        if name in login:
            options[name] = login[name]
    if "seed" in login:
        options["nkeys_seed_str"] = login["seed"]
    if "creds" in login:
        options["user_credentials"] = login["creds"]
    if "ca" in login:
        options["tls"] = ssl.create_default_context(cafile=login["ca"])
        if "cert" in login:
            options["tls"].load_cert_chain(login["cert"], login["key"])
    if "first" in login:
        options["tls_handshake_first"] = True
    try:
        nc = await asyncio.wait_for(nats.connect(login["url"], **options), WAIT)
    except Exception as error:
        if "refused" in login and "authorization" in repr(error).lower():
            return
        raise
    try:
        if "refused" in login:
            raise RuntimeError("it was let in")
        sub = await nc.subscribe("interop.python.secure")
        await nc.publish("interop.python.secure", login["name"].encode())
        message = await sub.next_msg(WAIT)
        if message.data.decode() != login["name"]:
            raise RuntimeError(f"got {message.data!r}")
    finally:
        await nc.close()


async def main():
    status = 0
    with open(sys.argv[1], encoding="utf-8") as file:
        logins = [dict(field.split("=", 1) for field in line.rstrip("\n").split("\t")) for line in file]
    for login in logins:
        try:
            await try_login(login)
            print(f"ok {login['name']}", flush=True)
        except Exception as error:
            status = 1
            print(f"FAIL {login['name']}: {error!r}".replace("\n", " "), flush=True)
    return status


sys.exit(asyncio.run(main()))
