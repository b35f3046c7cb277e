// Reads the monitoring port, and turns counters into rates.

/**
 * @typedef {{kind: string, severity: string, text: string, fix: string, account?: string, stream?: string,
 *   consumer?: string, cid?: number, server?: string}} Diagnosis
 * @typedef {{name: string, memory: number, max_memory: number, storage: number, max_storage: number, online?: boolean,
 *   disk_full?: boolean}} Stored
 * @typedef {{meta_leader?: string, servers: Stored[], accounts: Stored[], unlisted_accounts: number}} Storage
 * @typedef {{points: ({ago: number} & Record<string, number>)[],
 *   diagnoses: {severity: string, text: string, first_ago: number, last_ago: number, has_ended: boolean}[]}} History
 * @typedef {{name?: string, address: string, state: string, software?: string, rtt?: number,
 *   pending_bytes: number}} Peer
 * @typedef {{name?: string, role: string, account: string, address: string, state: string, rtt?: number,
 *   pending_bytes: number}} Link
 * @typedef {{name: string, state: string, configured: boolean, address: string, server?: string, inbound: number,
 *   rtt?: number, pending_bytes: number}} Gateway
 * @typedef {{by: string, window: number, keys: number, largest_held?: number,
 *   blocking_seq?: number, blocking_deliveries?: number}} Order
 * @typedef {{on: string, stored: number, dropped: number, error?: string, failing_since?: string}} DeadLetters
 * @typedef {{name: string, num_pending: number, num_ack_pending: number, num_redelivered: number,
 *   num_waiting: number, num_held?: number, num_dying?: number,
 *   causes: {kind: string, severity: string, text?: string, fix?: string}[], deliveries?: number,
 *   delivered_seq?: number, ack_floor_seq?: number, last_delivery?: string, last_ack?: string,
 *   max_ack_pending?: number, push_bound?: boolean, order?: Order, dead_letters?: DeadLetters,
 *   config?: Record<string, unknown>}} Consumer
 * @typedef {{account: string, name: string, leader?: string, replicas: number, messages: number, bytes: number,
 *   consumer_count: number, followers: {name: string, lag: number, current: boolean, offline?: boolean}[],
 *   consumers: Consumer[], first_seq?: number, last_seq?: number, num_subjects?: number,
 *   offload?: {local_bytes: number, offloaded_bytes: number, recalling?: boolean, error?: string, cleanup_error?: string},
 *   sources?: {name: string, lag: number}[], config?: Record<string, unknown>}} Stream
 * @typedef {{server_name: string, software: string, cluster?: string, diagnoses: Diagnosis[], can_stop: boolean,
 *   stop_reasons: Diagnosis[], peers: Peer[], gateways: Gateway[], leafnodes: number, links: Link[],
 *   jetstream_server?: string, streams?: Stream[], unlisted_streams?: number, unlisted_consumers?: number,
 *   incomplete_servers?: string[], server_id: string, now: string, storage?: Storage, history?: History}} Diagz
 * @typedef {{cid: number, kind: string, name?: string, ip: string, port: number, account?: string, authorized_user?: string,
 *   lang?: string, version?: string, rtt?: string, uptime: string, pending_bytes: number, in_msgs: number,
 *   out_msgs: number, subscriptions: number, type?: string, mqtt_client?: string, mqtt_version?: string,
 *   in_bytes: number, out_bytes: number, idle: string, stalls?: number, stop?: string, reason?: string,
 *   peer_pid?: number, peer_uid?: number, tls_version?: string, tls_cipher_suite?: string,
 *   subscriptions_list_detail?: {subject: string, qgroup?: string, msgs: number}[]}} Connection
 * @typedef {{total: number, connections: Connection[] | null}} Connz
 * @typedef {{labels: Record<string, string>, value: number}} Sample
 * @typedef {{seconds: number, samples: Map<string, Sample[]>}} Scrape
 * @typedef {{clients: number, counts: {name: string, rate: number, total: number}[]}} Mqtt
 * @typedef {{seconds: number, received: number, sent: number, p50: number, p99: number, syncP50: number, syncP99: number, cpu: number,
 *   connections: number, subscriptions: number, memory: number, shards: {name: string, load: number}[],
 *   drops: {cause: string, rate: number, total: number}[], mqtt?: Mqtt}} Point
 */

const TIMEOUT_MS = 10_000;
export const SUBSCRIPTIONS_MAX = 1000;

const MQTT_COUNTERS = Object.entries({
  received_messages: "Published",
  sent_messages: "Delivered",
  redelivered_messages: "Redelivered",
  sent_retained_messages: "Retained messages sent",
  dropped_messages: "Expired or too large",
  wills: "Wills",
  takeovers: "Takeovers",
  refused_connects: "Refused connects",
  expired_sessions: "Expired sessions",
  store_retries: "Store retries",
  store_failures: "Store failures",
});

/** @type {(path: string) => Promise<Response>} */
async function get(path) {
  const response = await fetch(path, { cache: "no-store", signal: AbortSignal.timeout(TIMEOUT_MS) });
  if (!response.ok) throw new Error(`${path.split("?")[0]} answers ${response.status}`);
  return response;
}

/** @type {(parameters: Record<string, string>) => Promise<Diagz>} */
const readDiagz = async (parameters) => (await get(`diagz?${new URLSearchParams(parameters)}`)).json();

/** @type {(parameters: Record<string, string>) => Promise<Connz>} */
const readConnz = async (parameters) => (await get(`connz?auth=true&limit=100&${new URLSearchParams(parameters)}`)).json();

/**
 * A client can have a million subscriptions, so it is asked for their number first.
 * @type {(cid: string) => Promise<Connz>}
 */
async function readConnection(cid) {
  const connz = await readConnz({ cid, state: "all" });
  const count = connz.connections?.[0]?.subscriptions ?? 0;
  return count > 0 && count <= SUBSCRIPTIONS_MAX ? readConnz({ cid, state: "all", subs: "detail" }) : connz;
}

/** @type {(route: import("./routes.js").Route) => Promise<Connz> | undefined} */
function readConnzFor({ name, sort, parameters }) {
  if (name === "connection") return readConnection(parameters.cid);
  return name === "connections" || name === "search" ? readConnz({ sort, ...parameters }) : undefined;
}

/**
 * What a page shows, apart from the metrics.
 * @type {(route: import("./routes.js").Route) => Promise<{diagz: Diagz, connz?: Connz}>}
 */
export async function readFor(route) {
  const selection = route.name === "connection" ? {} : route.parameters;
  const parts = {
    streams: String(route.name === "streams"),
    storage: String(["overview", "cluster", "storage"].includes(route.name)),
    history: String(route.name === "hour"),
  };
  const [diagz, connz] = await Promise.all([readDiagz({ ...parts, ...selection }), readConnzFor(route)]);
  return { diagz, connz };
}

/**
 * The diagnoses that one absent server has caused are one problem, which takes the place of the gravest.
 * @type {(diagnoses: Diagnosis[]) => Diagnosis[][]}
 */
export function problemsOf(diagnoses) {
  /** @type {Map<string | number, Diagnosis[]>} */
  const problems = new Map();
  diagnoses.forEach((one, index) => problems.set(one.server ?? index, [...(problems.get(one.server ?? index) ?? []), one]));
  return [...problems.values()];
}

/** @returns {Promise<Scrape>} */
export async function scrape() {
  const text = await (await get("metrics?streams=0&consumers=0&accounts=0&exporter=false")).text();
  /** @type {Map<string, Sample[]>} */
  const samples = new Map();
  for (const line of text.split("\n")) {
    const [, name, pairs = "", value] = /^(\w+)(?:\{(.*)\})? (\S+)$/.exec(line) ?? [];
    if (!name) continue;
    const labels = Object.fromEntries([...pairs.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(([, key, own]) => [key, own]));
    samples.set(name, [...(samples.get(name) ?? []), { labels, value: Number(value) }]);
  }
  return { seconds: performance.now() / 1000, samples };
}

/** @type {(samples?: Sample[]) => number} */
const sum = (samples = []) => samples.reduce((total, sample) => total + sample.value, 0);

/**
 * Interpolates within a bucket, as Prometheus does.
 * @type {(buckets: Sample[], share: number) => number}
 */
function quantile(buckets, share) {
  const rank = share * (buckets.at(-1)?.value ?? NaN);
  let below = { end: 0, count: 0 };
  for (const { labels, value } of buckets) {
    if (!(rank > 0)) break;
    if (labels.le === "+Inf") return below.end;
    const end = Number(labels.le);
    if (value >= rank) return below.end + ((end - below.end) * (rank - below.count)) / (value - below.count);
    below = { end, count: value };
  }
  return NaN;
}

/**
 * The rates are unknown without an earlier scrape of the same process.
 * @type {(before: Scrape | undefined, now: Scrape) => Point}
 */
export function pointOf(before, now) {
  const start = "process_start_time_seconds";
  const earlier = before && Math.abs(sum(before.samples.get(start)) - sum(now.samples.get(start))) < 1 ? before : undefined;
  const seconds = now.seconds - (earlier?.seconds ?? NaN);
  /** @type {(name: string) => Sample[]} */
  const rates = (name) =>
    (now.samples.get(name) ?? []).map(({ labels, value }, index) => ({
      labels,
      value: (value - (earlier?.samples.get(name)?.[index]?.value ?? NaN)) / seconds,
    }));
  /** @type {(name: string) => number} */
  const ofClients = (name) => sum(now.samples.get(name)?.filter(({ labels }) => labels.kind === "client"));
  /** @type {(name: string, title: string) => Mqtt["counts"]} */
  const mqttCounts = (name, title) =>
    rates(name).map(({ labels, value }, index) => ({
      name: labels.qos ? `${title}, QoS ${labels.qos}` : title,
      rate: value,
      total: now.samples.get(name)?.[index].value ?? NaN,
    }));
  const mqttClients = now.samples.get("martlet_mqtt_connections");
  const transit = rates("martlet_transit_seconds_bucket");
  const syncs = rates("martlet_disk_sync_seconds_bucket");
  const dropped = "martlet_dropped_messages_total";
  return {
    seconds: now.seconds,
    received: sum(rates("martlet_received_messages_total")),
    sent: sum(rates("martlet_sent_messages_total")),
    p50: quantile(transit, 0.5),
    p99: quantile(transit, 0.99),
    syncP50: quantile(syncs, 0.5),
    syncP99: quantile(syncs, 0.99),
    cpu: sum(rates("process_cpu_seconds_total")),
    connections: ofClients("martlet_connections"),
    subscriptions: ofClients("martlet_subscriptions"),
    memory: sum(now.samples.get("process_resident_memory_bytes")),
    shards: rates("martlet_shard_busy_seconds_total").map(({ labels, value }) => ({
      name: `${labels.shard} (${labels.role})`,
      load: Math.min(value, 1),
    })),
    drops: rates(dropped).map(({ labels, value }, index) => ({
      cause: labels.cause.replace("_", " "),
      rate: value,
      total: now.samples.get(dropped)?.[index].value ?? NaN,
    })),
    mqtt: mqttClients && {
      clients: sum(mqttClients),
      counts: MQTT_COUNTERS.flatMap(([name, title]) => mqttCounts(`martlet_mqtt_${name}_total`, title)),
    },
  };
}
