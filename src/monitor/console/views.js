// The content of each view.
import * as format from "./format.js";
import { card, chart, diagnosis, html, note, severityOf, state, table, tile, topology, wideCard } from "./widgets.js";

/**
 * @typedef {import("./data.js").Diagz} Diagz
 * @typedef {{diagz: Diagz, points: import("./data.js").Point[], connz?: import("./data.js").Connz, sort: string}} Model
 */

export const SORTS = new Map([
  ["pending", "backlog"], ["msgs_from", "published"], ["msgs_to", "delivered"], ["subs", "subscriptions"], ["cid", "age"],
]);

/** @type {(list: import("./data.js").Diagnosis[]) => Element[]} */
const diagnosesOrNone = (list) => (list.length > 0 ? list.map(diagnosis) : [note("No problems found.")]);

/** @type {(diagz: Diagz) => Element[]} */
const stopVerdict = (diagz) => [
  html("p", {}, diagz.can_stop ? state("ok", "Yes.") : state("warning", "No."),
    diagz.can_stop ? " No stream would lose its quorum." : ""),
  ...diagz.stop_reasons.map(diagnosis),
];

/** @type {(diagz: Diagz) => boolean} */
const isAlone = (diagz) => diagz.cluster === undefined && diagz.links.length === 0;

/** @type {(diagz: Diagz) => Element[]} */
function gateways(diagz) {
  if (diagz.gateways.length === 0) return [];
  return [
    wideCard("Other clusters", table(diagz.gateways, [
      { title: "Name", cell: (one) => one.name },
      { title: "State", cell: (one) => state(severityOf(one), one.state) },
      { title: "Known from", cell: (one) => (one.configured ? "configuration" : "gossip") },
      { title: "Server", cell: (one) => one.server ?? "" },
      { title: "Address", cell: (one) => one.address },
      { title: "Inbound links", cell: (one) => format.exact(one.inbound), number: true },
      { title: "Round trip", cell: (one) => format.duration((one.rtt ?? NaN) / 1e9), number: true },
      { title: "Backlog", cell: (one) => format.bytes(one.pending_bytes), number: true },
    ])),
  ];
}

/** @type {(diagz: Diagz) => Element[]} */
function links(diagz) {
  if (diagz.links.length === 0) return [];
  const listed = diagz.links.filter((link) => link.state === "connected").length;
  return [
    wideCard("Hubs and leaf nodes", table(diagz.links, [
      { title: "Name", cell: (link) => link.name ?? "" },
      { title: "Role", cell: (link) => link.role },
      { title: "State", cell: (link) => state(severityOf(link), link.state) },
      { title: "Account", cell: (link) => link.account },
      { title: "Address", cell: (link) => link.address },
      { title: "Round trip", cell: (link) => format.duration((link.rtt ?? NaN) / 1e9), number: true },
      { title: "Backlog", cell: (link) => format.bytes(link.pending_bytes), number: true },
    ]), listed < diagz.leafnodes ? note(`The oldest ${listed} of ${format.exact(diagz.leafnodes)} links. /leafz lists all.`) : ""),
  ];
}

/** @type {(mqtt: import("./data.js").Mqtt) => Element} */
const mqttCard = ({ clients, counts }) =>
  card(`MQTT clients: ${format.exact(clients)}`, table(counts, [
    { title: "Event", cell: (row) => row.name },
    { title: "A second", cell: (row) => format.count(row.rate), number: true },
    { title: "Since the start", cell: (row) => format.exact(row.total), number: true },
  ]));

/** @type {(model: Model) => Element[]} */
function overview({ diagz, points }) {
  const now = points[points.length - 1];
  return [
    html("div", { class: "tiles" },
      tile("Received / s", format.count(now.received)),
      tile("Sent / s", format.count(now.sent)),
      tile("Clients", format.exact(now.connections)),
      tile("Subscriptions", format.exact(now.subscriptions)),
      tile("CPU", format.percent(now.cpu)),
      tile("Memory", format.bytes(now.memory))),
    card("Messages a second", ...chart(points, [
      { name: "received", value: (point) => point.received },
      { name: "sent", value: (point) => point.sent },
    ], format.count)),
    card("Time inside the server", ...chart(points, [
      { name: "median", value: (point) => point.p50 },
      { name: "p99", value: (point) => point.p99 },
    ], format.duration)),
    card("Diagnoses", ...diagnosesOrNone(diagz.diagnoses.slice(0, 3))),
    isAlone(diagz) ? "" : card("Topology", topology(diagz)),
    card("Load of the shards", ...now.shards.map(({ name, load }) =>
      html("label", { class: "load" }, name, html("progress", { value: load || 0 }),
        html("span", { class: "number" }, format.percent(load))))),
    card("Dropped messages", table(now.drops, [
      { title: "Cause", cell: (row) => row.cause },
      { title: "A second", cell: (row) => format.count(row.rate), number: true },
      { title: "Since the start", cell: (row) => format.exact(row.total), number: true },
    ])),
    now.mqtt ? mqttCard(now.mqtt) : "",
  ].filter((part) => typeof part !== "string");
}

/** @type {(model: Model) => Element[]} */
function cluster({ diagz }) {
  return [
    card(isAlone(diagz) ? "This server is in no cluster" : "Routes, links and round trips", topology(diagz)),
    card("Can this server stop now?", ...stopVerdict(diagz)),
    wideCard("Other servers", table(diagz.peers, [
      { title: "Name", cell: (peer) => peer.name ?? "" },
      { title: "State", cell: (peer) => state(severityOf(peer), peer.state) },
      { title: "Version", cell: (peer) => peer.software ?? "" },
      { title: "Address", cell: (peer) => peer.address },
      { title: "Round trip", cell: (peer) => format.duration((peer.rtt ?? NaN) / 1e9), number: true },
      { title: "Backlog", cell: (peer) => format.bytes(peer.pending_bytes), number: true },
    ])),
    ...gateways(diagz),
    ...links(diagz),
  ];
}

/** @type {(model: Model) => Element[]} */
function connections({ connz, sort }) {
  const rows = connz?.connections ?? [];
  const choices = [...SORTS].map(([key, text]) =>
    html("a", { href: `#connections/${key}`, ...(key === sort ? { "aria-current": "true" } : {}) }, text));
  return [
    wideCard(`Connections: ${rows.length} of ${format.exact(connz?.total ?? 0)}`,
      html("div", { class: "choices" }, "Sort by", ...choices),
      table(rows, [
        { title: "Id", cell: (one) => String(one.cid) },
        { title: "Name", cell: (one) => one.mqtt_client ?? one.name ?? "" },
        { title: "Type", cell: (one) => `${one.type ?? "leaf link"} ${one.mqtt_version ?? ""}` },
        { title: "Backlog", cell: (one) => format.bytes(one.pending_bytes), number: true },
        { title: "Published", cell: (one) => format.exact(one.in_msgs), number: true },
        { title: "Delivered", cell: (one) => format.exact(one.out_msgs), number: true },
        { title: "Subscriptions", cell: (one) => format.exact(one.subscriptions), number: true },
        { title: "Account", cell: (one) => one.account ?? "" },
        { title: "User", cell: (one) => one.authorized_user ?? "" },
        { title: "Address", cell: (one) => `${one.ip.includes(":") ? `[${one.ip}]` : one.ip}:${one.port}` },
        { title: "Library", cell: (one) => `${one.lang ?? ""} ${one.version ?? ""}` },
        { title: "Round trip", cell: (one) => one.rtt ?? "", number: true },
        { title: "Uptime", cell: (one) => one.uptime, number: true },
      ])),
  ];
}

/** @type {(stream: import("./data.js").Stream) => Element} */
function followers(stream) {
  const each = stream.followers.map(({ name, lag, current }) =>
    current ? state("ok", `${name} `) : state("error", lag > 0 ? `${name} (${format.exact(lag)} behind) ` : `${name} (not current) `));
  return html("span", {}, ...each);
}

/** @type {(model: Model) => Element[]} */
function streams({ diagz }) {
  if (!diagz.streams) {
    const where = diagz.jetstream_server;
    return [wideCard("Streams", note(where ? `Server ${where} has the streams: open its console.` : "JetStream is off, or does not answer."))];
  }
  const sorted = [...diagz.streams].sort((a, b) => a.account.localeCompare(b.account) || a.name.localeCompare(b.name));
  const consumers = sorted
    .flatMap((stream) => stream.consumers.map((one) => ({ ...one, stream, lag: one.num_pending + one.num_ack_pending })))
    .sort((a, b) => b.lag - a.lag);
  return [
    wideCard("Streams", table(sorted, [
      { title: "Stream", cell: (one) => one.name },
      { title: "Account", cell: (one) => one.account },
      { title: "Messages", cell: (one) => format.exact(one.messages), number: true },
      { title: "Size", cell: (one) => format.bytes(one.bytes), number: true },
      { title: "Consumers", cell: (one) => format.exact(one.consumer_count), number: true },
      { title: "Leader", cell: (one) => one.leader ?? diagz.server_name },
      { title: "Followers", cell: followers },
    ])),
    wideCard("Consumers, by lag", table(consumers, [
      { title: "Consumer", cell: (one) => one.name },
      { title: "Lag", cell: (one) => format.exact(one.lag), number: true },
      { title: "Stream", cell: (one) => one.stream.name },
      { title: "Account", cell: (one) => one.stream.account },
      { title: "Undelivered", cell: (one) => format.exact(one.num_pending), number: true },
      { title: "Unacknowledged", cell: (one) => format.exact(one.num_ack_pending), number: true },
      { title: "Redelivered", cell: (one) => format.exact(one.num_redelivered), number: true },
      { title: "Waiting pulls", cell: (one) => format.exact(one.num_waiting), number: true },
    ])),
    note("Each server lists up to 200 streams that it leads, and 200 consumers. A stream without a leader is under Diagnoses."),
  ];
}

/** @type {(model: Model) => Element[]} */
function diagnoses({ diagz }) {
  return [
    wideCard("Diagnoses", ...diagnosesOrNone(diagz.diagnoses)),
    wideCard("Can this server stop now?", ...stopVerdict(diagz)),
  ];
}

export const VIEWS = new Map(Object.entries({ overview, cluster, connections, streams, diagnoses }));
