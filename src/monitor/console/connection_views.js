// The list of connections, and the page of one.
import { SUBSCRIPTIONS_MAX } from "./data.js";
import * as format from "./format.js";
import { rateOf, remember } from "./history.js";
import { SORTS, connectionAddress } from "./routes.js";
import { anchor, card, diagnosis, facts, heading, historyChart, html, note, state, table, tile, wideCard } from "./widgets.js";

/**
 * @typedef {import("./data.js").Connection} Connection
 * @typedef {import("./views.js").Model} Model
 */

/** @type {(one: Connection) => string} */
const nameOf = (one) => one.mqtt_client ?? one.name ?? "";

/** @type {(one: Connection) => string} */
const typeOf = (one) => `${one.type ?? "leaf link"} ${one.mqtt_version ?? ""}`;

/** @type {(one: Connection) => string} */
const libraryOf = (one) => `${one.lang ?? ""} ${one.version ?? ""}`.trim();

/**
 * /connz has up to nine digits.
 * @type {(one: Connection) => string}
 */
const roundTripOf = (one) => (one.rtt ?? "").replace(/^([\d.]+)([nµm]?s)$/, (_, number, unit) => `${Number(Number(number).toPrecision(3))} ${unit}`);

/** @type {(one: Connection) => string} */
function addressOf(one) {
  if (one.peer_pid !== undefined) return `unix:pid=${one.peer_pid},uid=${one.peer_uid}`;
  return `${one.ip.includes(":") ? `[${one.ip}]` : one.ip}:${one.port}`;
}

/** @type {(rows: Connection[]) => Element} */
export const connectionTable = (rows) =>
  table(rows, [
    { title: "Id", cell: (one) => anchor(connectionAddress(one.cid), String(one.cid)) },
    { title: "Name", cell: (one) => (nameOf(one) ? anchor(connectionAddress(one.cid), nameOf(one)) : "") },
    { title: "Type", cell: typeOf },
    { title: "Backlog", cell: (one) => format.bytes(one.pending_bytes), number: true },
    { title: "Published", cell: (one) => format.exact(one.in_msgs), number: true },
    { title: "Delivered", cell: (one) => format.exact(one.out_msgs), number: true },
    { title: "Subscriptions", cell: (one) => format.exact(one.subscriptions), number: true },
    { title: "Account", cell: (one) => one.account ?? "" },
    { title: "User", cell: (one) => one.authorized_user ?? "" },
    { title: "Address", cell: addressOf },
    { title: "Library", cell: libraryOf },
    { title: "Round trip", cell: roundTripOf, number: true },
    { title: "Uptime", cell: (one) => one.uptime, number: true },
  ]);

/** @type {(model: Model) => Element[]} */
export function connectionsView({ connz, route: { sort } }) {
  const rows = connz?.connections ?? [];
  const choices = [...SORTS].map(([key, text]) =>
    html("a", { href: `#connections/${key}`, ...(key === sort ? { "aria-current": "true" } : {}) }, text));
  return [
    wideCard(`Connections: ${rows.length} of ${format.exact(connz?.total ?? 0)}`,
      html("div", { class: "choices" }, "Sort by", ...choices), connectionTable(rows)),
  ];
}

/** @type {(one: Connection) => Element} */
function subscriptions(one) {
  const title = `Subscriptions: ${format.exact(one.subscriptions)}`;
  if (one.stop && one.subscriptions > 0) return card(title, note("The server does not keep those of a closed connection."));
  if (one.subscriptions > SUBSCRIPTIONS_MAX) return card(title, note(`They are too many for this page. /connz?cid=${one.cid}&subs=detail lists them.`));
  const rows = [...(one.subscriptions_list_detail ?? [])].sort((a, b) => b.msgs - a.msgs || a.subject.localeCompare(b.subject));
  return card(title, table(rows, [
    { title: "Subject", cell: (row) => row.subject },
    { title: "Queue group", cell: (row) => row.qgroup ?? "" },
    { title: "Delivered", cell: (row) => format.exact(row.msgs), number: true },
  ]));
}

/** @type {(model: Model) => Element[]} */
export function connectionView({ diagz, connz, route }) {
  const { cid } = route.parameters;
  const one = connz?.connections?.[0];
  const title = heading("Connection", cid, `On ${diagz.server_name}`, ...(one && nameOf(one) ? [" · ", html("bdi", {}, nameOf(one))] : []));
  if (!one) return [title, wideCard("Not found", note("This server has no connection with this id, and remembers none. Each server has its own ids."))];
  // A restarted server uses the same ids again.
  const readings = remember(`${diagz.server_id} ${route.key}`, { backlog: one.pending_bytes, in: one.in_msgs, out: one.out_msgs });
  const problems = diagz.diagnoses.filter((each) => each.cid === one.cid);
  return [
    title,
    ...(one.stop ? [wideCard("State", html("p", {}, state("warning", "Closed"), ` ${format.ago(one.stop, diagz.now)}: ${one.reason}.`))] : []),
    ...(problems.length > 0 ? [wideCard("Diagnoses", ...problems.map(({ kind, severity, text, fix }) => diagnosis({ kind, severity, text, fix })))] : []),
    html("div", { class: "tiles" },
      tile("Backlog", format.bytes(one.pending_bytes)),
      tile("Published", format.exact(one.in_msgs), format.bytes(one.in_bytes)),
      tile("Delivered", format.exact(one.out_msgs), format.bytes(one.out_bytes)),
      tile("Round trip", roundTripOf(one) || format.duration(NaN)),
      tile("Uptime", one.uptime, `idle for ${one.idle}`)),
    card("Lag", ...historyChart(readings, [{ name: "backlog", value: (reading) => reading.backlog }], format.bytes, 1024)),
    card("Messages a second", ...historyChart(readings, [
      { name: "published", value: rateOf(readings, "in") },
      { name: "delivered", value: rateOf(readings, "out") },
    ], format.count)),
    card("Identity", facts([
      ["Name", nameOf(one)],
      ["Type", typeOf(one)],
      ["Account", one.account ?? "$G"],
      ["User", one.authorized_user ?? ""],
      ["Address", addressOf(one)],
      ["Library", libraryOf(one)],
      ["TLS", one.tls_version ? `${one.tls_version}, ${one.tls_cipher_suite}` : "No"],
      ["Pauses for slow subscribers", format.exactOrNothing(one.stalls)],
    ])),
    subscriptions(one),
  ];
}
