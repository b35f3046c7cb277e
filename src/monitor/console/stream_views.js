// The list of streams, and the pages of one stream and one consumer.
import * as format from "./format.js";
import { rateOf, remember } from "./history.js";
import { consumerAddress, streamAddress } from "./routes.js";
import { anchor, card, diagnosis, facts, heading, historyChart, html, note, state, table, tile, wideCard, wideNote } from "./widgets.js";

/**
 * @typedef {import("./data.js").Consumer} Consumer
 * @typedef {import("./data.js").Diagz} Diagz
 * @typedef {import("./data.js").Stream} Stream
 * @typedef {import("./views.js").Model} Model
 */

const CAUSES = new Map(Object.entries({
  dead_letters_failing: "Dead letters fail",
  order_window_full: "Order window full",
  key_blocked: "Key blocked",
  paused: "Paused",
  no_workers: "No workers",
  max_ack_pending: "At max_ack_pending",
  keys_busy: "Keys busy",
}));
const STUCK = new Set(["dead_letters_failing", "order_window_full", "key_blocked"]);

/** Members of a configuration that are nanoseconds. */
const DURATIONS = new Set([
  "max_age", "duplicate_window", "subject_delete_marker_ttl", "ack_wait", "backoff", "max_expires", "idle_heartbeat",
  "inactive_threshold", "priority_timeout",
]);

/** @type {(consumer: Consumer) => number} */
const lagOf = (consumer) => consumer.num_pending + consumer.num_ack_pending;

/** @type {(consumer: Consumer) => number} */
const isStuck = (consumer) => Number(consumer.causes.some(({ kind }) => STUCK.has(kind)));

/** @type {(consumer: Consumer) => Element} */
function stateOf(consumer) {
  const [cause] = consumer.causes;
  if (cause) return state(cause.severity, CAUSES.get(cause.kind) ?? cause.kind);
  return state("ok", lagOf(consumer) === 0 ? "Up to date" : "Working");
}

/** @type {(stream: Stream) => Element} */
function followers(stream) {
  const each = stream.followers.map(({ name, lag, current, offline }) => {
    if (offline) return state("error", `${name} (offline) `);
    return current ? state("ok", `${name} `) : state("error", lag > 0 ? `${name} (${format.exact(lag)} behind) ` : `${name} (not current) `);
  });
  return html("span", {}, ...each);
}

/** @type {(streams: Stream[], diagz: Diagz) => Element} */
export function streamTable(streams, diagz) {
  return table([...streams].sort((a, b) => a.account.localeCompare(b.account) || a.name.localeCompare(b.name)), [
    { title: "Stream", cell: (one) => anchor(streamAddress(one.account, one.name), one.name) },
    { title: "Account", cell: (one) => one.account },
    { title: "Messages", cell: (one) => format.exact(one.messages), number: true },
    { title: "Size", cell: (one) => format.bytes(one.bytes), number: true },
    { title: "Consumers", cell: (one) => format.exact(one.consumer_count), number: true },
    { title: "Leader", cell: (one) => one.leader ?? diagz.server_name },
    { title: "Followers", cell: followers },
  ]);
}

/**
 * The stuck ones first, and then by lag. Columns that would be empty or all the same are left out.
 * @type {(streams: Stream[], namesStreams?: boolean) => Element}
 */
export function consumerTable(streams, namesStreams = true) {
  const rows = streams
    .flatMap((stream) => stream.consumers.map((one) => ({ ...one, stream })))
    .sort((a, b) => isStuck(b) - isStuck(a) || lagOf(b) - lagOf(a));
  /** @typedef {import("./widgets.js").Column<(typeof rows)[number]>} Column */
  /** @type {(title: string, value: (one: Consumer) => number | undefined) => Column[]} */
  const counts = (title, value) =>
    (rows.some((one) => value(one) !== undefined) ? [{ title, cell: (one) => format.exactOrNothing(value(one)), number: true }] : []);
  /** @type {Column[]} */
  const places = [
    { title: "Stream", cell: ({ stream }) => anchor(streamAddress(stream.account, stream.name), stream.name) },
    { title: "Account", cell: ({ stream }) => stream.account },
  ];
  return table(rows, [
    { title: "Consumer", cell: ({ name, stream }) => anchor(consumerAddress(stream.account, stream.name, name), name) },
    ...counts("Lag", lagOf),
    { title: "State", cell: stateOf },
    ...(namesStreams ? places : []),
    ...counts("Undelivered", (one) => one.num_pending),
    ...counts("Held", (one) => one.num_held),
    ...counts("Unacknowledged", (one) => one.num_ack_pending),
    ...counts("Dying", (one) => one.num_dying),
    ...counts("Redelivered", (one) => one.num_redelivered),
    ...counts("Waiting pulls", (one) => one.num_waiting),
  ]);
}

/** @type {(diagz: Diagz) => Element} */
export const noJetStream = ({ jetstream_server: where }) =>
  note(where ? `Server ${where} has the streams: open its console.` : "JetStream is off, or does not answer.");

/** @type {(diagz: Diagz) => Element[]} */
export const incompleteServers = ({ incomplete_servers: names }) =>
  (names ? [wideNote(`Streams or details may be missing from these servers, which did not answer: ${names.join(", ")}.`)] : []);

/** @type {(streams: Stream[]) => number} */
export const countConsumers = (streams) => streams.reduce((sum, one) => sum + one.consumers.length, 0);

/** @type {(model: Model) => Element[]} */
export function streamsView({ diagz }) {
  if (!diagz.streams) return [wideCard("Streams", noJetStream(diagz))];
  const { unlisted_streams: moreStreams = 0, unlisted_consumers: moreConsumers = 0 } = diagz;
  return [
    wideCard(`Streams: ${format.part(diagz.streams.length, moreStreams)}`, streamTable(diagz.streams, diagz)),
    wideCard(`Consumers: ${format.part(countConsumers(diagz.streams), moreConsumers)}`, consumerTable(diagz.streams)),
    wideNote("Each server lists up to 200 streams that it leads, and 200 consumers: the stuck ones, then by lag. "
      + "The search finds the others. A stream without a leader is under Diagnoses."),
    ...incompleteServers(diagz),
  ];
}

/**
 * Each member as the API names it. Those with the value for "none" or "no limit" are left out.
 * @type {(config: Record<string, unknown> | undefined) => Element[]}
 */
function configuration(config) {
  if (!config) return [];
  /** @type {(name: string, value: unknown) => string} */
  const text = (name, value) => {
    if (Array.isArray(value)) return value.map((one) => text(name, one)).join(", ");
    if (typeof value === "number") return DURATIONS.has(name) ? format.period(value / 1e9) : format.exact(value);
    return typeof value === "string" ? value : JSON.stringify(value);
  };
  const { metadata = {}, ...members } = config;
  const rows = [...Object.entries(members), ...Object.entries(metadata ?? {}).filter(([name]) => !name.startsWith("_nats."))]
    .filter(([name, value]) => value && value !== -1 && text(name, value) !== "{}" && name !== "name" && name !== "durable_name");
  return [card("Configuration", facts(rows.map(([name, value]) => [name, text(name, value)])))];
}

/** @type {(model: Model) => Element[]} */
function missingStream({ diagz, route: { parameters: { acc, stream } } }) {
  const known = diagz.diagnoses.filter((one) => one.account === acc && one.stream === stream);
  return [
    wideCard("Not found",
      diagz.streams ? note("No server leads a stream of this name and account. It does not exist, or has no leader now.") : noJetStream(diagz),
      ...known.map((one) => diagnosis(one))),
    ...incompleteServers(diagz),
  ];
}

/** @type {(model: Model) => Element[]} */
export function streamView(model) {
  const { diagz, route } = model;
  const { acc, stream: name } = route.parameters;
  const title = heading("Stream", name, `Account ${acc}`);
  const one = diagz.streams?.[0];
  if (!one) return [title, ...missingStream(model)];
  const lag = Math.max(0, ...one.consumers.map(lagOf));
  const readings = remember(route.key, { lag, last: one.last_seq ?? NaN });
  const problems = diagz.diagnoses.filter((each) => each.account === acc && each.stream === name);
  const more = one.consumer_count - one.consumers.length;
  return [
    title,
    ...(problems.length > 0 ? [wideCard("Diagnoses", ...problems.map((each) => diagnosis(each)))] : []),
    html("div", { class: "tiles" },
      tile("Messages", format.exact(one.messages)),
      tile("Size", format.bytes(one.bytes)),
      ...(one.offload
        ? [tile("Local", format.bytes(one.offload.local_bytes)), tile("Offloaded", format.bytes(one.offload.offloaded_bytes))]
        : []),
      tile("Subjects", format.exact(one.num_subjects ?? NaN)),
      tile("Consumers", format.exact(one.consumer_count)),
      tile("Greatest lag", format.exact(lag))),
    card("Lag", ...historyChart(readings, [{ name: "greatest lag", value: (reading) => reading.lag }], format.count)),
    card("Messages a second", ...historyChart(readings, [{ name: "stored", value: rateOf(readings, "last") }], format.count)),
    wideCard(`Consumers: ${format.part(one.consumers.length, more)}`, consumerTable([one], false),
      more > 0 ? note("To find another one, search for the names of the stream and the consumer.") : ""),
    card("State", facts([
      ["Leader", one.leader ?? diagz.server_name],
      ["Followers", one.followers.length > 0 ? followers(one) : "None"],
      ["First sequence", format.exactOrNothing(one.first_seq)],
      ["Last sequence", format.exactOrNothing(one.last_seq)],
      ...(one.offload
        ? [["Offload", one.offload.error ?? one.offload.cleanup_error ?? (one.offload.recalling ? "Recalling" : "Working")]]
        : []),
      ...(one.sources ?? []).map((source) => [`Behind ${source.name}`, format.exact(source.lag)]),
    ])),
    ...configuration(one.config),
    ...(one.last_seq === undefined ? incompleteServers(diagz) : []),
  ];
}

/** @type {(consumer: Consumer) => Element} */
function verdict(consumer) {
  if (consumer.causes.length > 0) {
    return wideCard("Why messages wait", ...consumer.causes.map(({ kind, severity, text = "", fix = "" }) =>
      diagnosis({ kind, severity, text, fix }, `${CAUSES.get(kind) ?? kind}.`)));
  }
  return wideCard("Progress", html("p", {}, stateOf(consumer), " ",
    lagOf(consumer) === 0 ? "· No message waits." : "· Nothing in the server holds its messages back."));
}

/** @type {(consumer: Consumer) => Element[]} */
function orderCard({ order, num_held: held = 0 }) {
  if (!order) return [];
  return [card("Order per key", facts([
    ["Ordered by", order.by],
    ["Held", `${format.exact(held)} of at most ${format.exact(order.window)}`],
    ["Unfinished keys", format.exact(order.keys)],
    ["Held by the largest key", format.exactOrNothing(order.largest_held)],
    ["Blocking sequence", format.exactOrNothing(order.blocking_seq)],
    ["Its deliveries", format.exactOrNothing(order.blocking_deliveries)],
  ]))];
}

/** @type {(consumer: Consumer, now: string) => Element[]} */
function deadLetterCard({ dead_letters: letters, num_dying: dying = 0 }, now) {
  if (!letters) return [];
  return [card("Dead letters", facts([
    ["Sent after", letters.on || "Nothing any more"],
    ["Dying", format.exact(dying)],
    ["Stored under this leader", format.exact(letters.stored)],
    ["Removed without a copy", format.exact(letters.dropped)],
    ["Error", letters.error ? state("error", letters.error) : ""],
    ["Failing since", format.ago(letters.failing_since, now)],
  ]))];
}

/** @type {(consumer: Consumer) => Element} */
function consumerTiles(one) {
  const limit = one.max_ack_pending;
  return html("div", { class: "tiles" },
    tile("Lag", format.exact(lagOf(one))),
    tile("Undelivered", format.exact(one.num_pending), one.num_held === undefined ? "" : `${format.exact(one.num_held)} held`),
    tile("Unacknowledged", format.exact(one.num_ack_pending),
      [one.num_dying === undefined ? "" : `${format.exact(one.num_dying)} dying`, limit ? `limit ${format.exact(limit)}` : ""].filter(Boolean).join(" · ")),
    tile("Redelivered", format.exact(one.num_redelivered)),
    one.push_bound === undefined ? tile("Waiting pulls", format.exact(one.num_waiting)) : tile("Subscriber", one.push_bound ? "Yes" : "None"));
}

/** @type {(model: Model) => Element[]} */
export function consumerView(model) {
  const { diagz, route } = model;
  const { acc, stream: streamName, consumer: name } = route.parameters;
  const title = heading("Consumer", name, "Stream ", anchor(streamAddress(acc, streamName), streamName), ` · account ${acc}`);
  const owner = diagz.streams?.[0];
  if (!owner) return [title, ...missingStream(model)];
  const [one] = owner.consumers;
  if (!one) return [title, wideCard("Not found", note("The stream has no consumer of this name."))];
  const readings = remember(route.key, {
    lag: lagOf(one), unacknowledged: one.num_ack_pending, held: one.num_held ?? NaN, dying: one.num_dying ?? NaN,
    deliveries: one.deliveries ?? NaN, letters: one.dead_letters?.stored ?? NaN,
  });
  const lines = ["lag", "unacknowledged", ...(one.order ? ["held"] : []), ...(one.dead_letters ? ["dying"] : [])];
  return [
    title,
    verdict(one),
    consumerTiles(one),
    card("Lag", ...historyChart(readings, lines.map((line) => ({ name: line, value: (reading) => reading[line] })), format.count)),
    card("Messages a second", ...historyChart(readings, [
      { name: "delivered", value: rateOf(readings, "deliveries") },
      ...(one.dead_letters ? [{ name: "dead letters", value: rateOf(readings, "letters") }] : []),
    ], format.count)),
    ...orderCard(one),
    ...deadLetterCard(one, diagz.now),
    card("State", facts([
      ["Leader", owner.leader ?? diagz.server_name],
      ["Last in the stream", format.exactOrNothing(owner.last_seq)],
      ["Highest delivered", format.exactOrNothing(one.delivered_seq)],
      ["Acknowledged up to", format.exactOrNothing(one.ack_floor_seq)],
      ["Last delivery", format.ago(one.last_delivery, diagz.now)],
      ["Last acknowledgement", format.ago(one.last_ack, diagz.now)],
    ])),
    ...configuration(one.config),
  ];
}
