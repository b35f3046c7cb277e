// `secure.js FILE`: logs in by each line of the file, as ../README.md describes.

import { readFileSync } from "node:fs";
import { connect, credsAuthenticator, nkeyAuthenticator, wsconnect } from "@nats-io/transport-node";

const WAIT = 10_000;

async function tryLogin(login) {
  const options = { servers: login.url, reconnect: false, timeout: WAIT };
  if (login.user) Object.assign(options, { user: login.user, pass: login.password });
  if (login.token) options.token = login.token;
  if (login.seed) options.authenticator = nkeyAuthenticator(new TextEncoder().encode(login.seed));
  if (login.creds) options.authenticator = credsAuthenticator(readFileSync(login.creds));
  if (login.ca && !login.url.startsWith("ws")) {
    options.tls = { caFile: login.ca, certFile: login.cert, keyFile: login.key };
    if (login.first) options.tls.handshakeFirst = true;
  }
  let nc;
  try {
    nc = await (login.url.startsWith("ws") ? wsconnect(options) : connect(options));
  } catch (error) {
    if (login.refused && String(error).toLowerCase().includes("authorization")) return;
    throw error;
  }
  try {
    if (login.refused) throw new Error("it was let in");
    const sub = nc.subscribe("interop.js.secure", { max: 1, timeout: WAIT });
    nc.publish("interop.js.secure", login.name);
    for await (const message of sub) {
      if (message.string() !== login.name) throw new Error(`got ${message.string()}`);
    }
  } finally {
    await nc.close();
  }
}

let status = 0;
for (const line of readFileSync(process.argv[2], "utf8").trimEnd().split("\n")) {
  const login = Object.fromEntries(line.split("\t").map((field) => {
    const at = field.indexOf("=");
    return [field.slice(0, at), field.slice(at + 1)];
  }));
  if (login.url.startsWith("ws") && typeof WebSocket === "undefined") {
    console.log(`SKIP ${login.name}: this Node has no WebSocket`);
    continue;
  }
  try {
    await tryLogin(login);
    console.log(`ok ${login.name}`);
  } catch (error) {
    status = 1;
    console.log(`FAIL ${login.name}: ${String(error).replaceAll("\n", " ")}`);
  }
}
process.exit(status);
