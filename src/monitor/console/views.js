// The views of the whole server, and the table of all views.
import { connectionTable, connectionView, connectionsView } from "./connection_views.js";
import { problemsOf } from "./data.js";
import * as format from "./format.js";
import { hourView, serverStorage, storageView } from "./incident_views.js";
import { consumerTable, consumerView, countConsumers, incompleteServers, noJetStream, streamTable, streamView, streamsView } from "./stream_views.js";
import { card, chart, diagnosis, html, note, severityOf, state, table, tile, topology, wideCard, wideNote } from "./widgets.js";

/**
 * @typedef {import("./data.js").Diagz} Diagz
 * @typedef {{diagz: Diagz, points: import("./data.js").Point[], connz?: import("./data.js").Connz,
 *   route: import("./routes.js").Route}} Model
 */

/** @type {(causes: import("./data.js").Diagnosis[]) => Element} */
function problem(causes) {
  const [gravest] = causes;
  if (causes.length === 1) return diagnosis(gravest);
  return html("div", { class: `diagnosis ${gravest.severity}`, "data-kind": "absent_server" },
    html("p", {}, state(gravest.severity, `Server ${gravest.server} is down or cut off.`)),
    ...causes.map((one) => html("p", {}, one.text, " ", html("span", { class: "muted" }, one.fix))));
}

/** @type {(list: import("./data.js").Diagnosis[], most?: number) => Element[]} */
const diagnosesOrNone = (list, most) => (list.length > 0 ? problemsOf(list).slice(0, most).map(problem) : [note("No problems found.")]);

/** @type {(diagz: Diagz) => Element[]} */
const stopVerdict = (diagz) => [
  html("p", {}, diagz.can_stop ? state("ok", "Yes.") : state("warning", "No."),
    diagz.can_stop ? " No stream would lose its quorum." : ""),
  ...diagz.stop_reasons.map((one) => diagnosis(one)),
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
    card("Diagnoses", ...diagnosesOrNone(diagz.diagnoses, 3)),
    isAlone(diagz) ? "" : card("Topology", topology(diagz)),
    diagz.storage ? serverStorage(diagz.storage) : "",
    diagz.storage ? card("Time for a sync of the disk", ...chart(points, [
      { name: "median", value: (point) => point.syncP50 },
      { name: "p99", value: (point) => point.syncP99 },
    ], format.duration)) : "",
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
    ...(diagz.storage ? [serverStorage(diagz.storage)] : []),
    ...gateways(diagz),
    ...links(diagz),
  ];
}

/** @type {(model: Model) => Element[]} */
function search({ diagz, connz }) {
  const { streams: found = [], unlisted_streams: moreStreams = 0, unlisted_consumers: moreConsumers = 0 } = diagz;
  const clients = connz?.connections ?? [];
  const moreClients = (connz?.total ?? 0) - clients.length;
  const consumers = countConsumers(found);
  const cards = [
    found.length > 0 ? wideCard(`Streams: ${format.part(found.length, moreStreams)}`, streamTable(found, diagz)) : "",
    consumers > 0 ? wideCard(`Consumers: ${format.part(consumers, moreConsumers)}`, consumerTable(found)) : "",
    clients.length > 0 ? wideCard(`Connections of ${diagz.server_name}: ${format.part(clients.length, moreClients)}`, connectionTable(clients)) : "",
  ].filter((part) => typeof part !== "string");
  const isCut = moreStreams + moreConsumers + moreClients > 0;
  return [
    ...(isCut ? [wideNote('Not all matches fit. Add a word, or put a whole name in quotes: "worker-1".')] : []),
    ...(cards.length > 0 ? cards : [wideCard("Nothing found",
      note("Each word must be part of a name, an account, a stream's subject, or a connection's id, user or address."),
      note(`Only the connections of ${diagz.server_name} are searched.`), diagz.streams ? "" : noJetStream(diagz))]),
    ...incompleteServers(diagz),
  ];
}

/** @type {(model: Model) => Element[]} */
function diagnoses({ diagz }) {
  return [
    wideCard("Diagnoses", ...diagnosesOrNone(diagz.diagnoses)),
    wideCard("Can this server stop now?", ...stopVerdict(diagz)),
  ];
}

export const VIEWS = new Map(Object.entries({
  overview, cluster, diagnoses, search, connections: connectionsView, connection: connectionView,
  streams: streamsView, stream: streamView, consumer: consumerView, storage: storageView, hour: hourView,
}));
