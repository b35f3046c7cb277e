// What an operator looks at first in an incident: storage against its limits, and the last hour.
import * as format from "./format.js";
import { noJetStream } from "./stream_views.js";
import { card, chart, html, note, state, table, wideCard, wideNote } from "./widgets.js";

/**
 * @typedef {import("./data.js").Stored} Stored
 * @typedef {import("./views.js").Model} Model
 */

const HOUR_SECONDS = 3600;

/** @type {(used: number, limit: number) => Element} */
function usage(used, limit) {
  if (limit < 0) return html("span", {}, format.bytes(used), html("span", { class: "muted" }, ", no limit"));
  const share = limit === 0 ? 0 : used / limit;
  const text = `${format.bytes(used)} of ${format.bytes(limit)}`;
  return html("span", { class: "usage" }, html("progress", { value: Math.min(share, 1), "aria-label": format.percent(share) }), " ",
    share >= 0.8 ? state(share >= 0.95 ? "error" : "warning", text) : text);
}

/** @type {import("./widgets.js").Column<Stored>[]} */
const USAGE = [
  { title: "Files", cell: (one) => usage(one.storage, one.max_storage) },
  { title: "Memory", cell: (one) => usage(one.memory, one.max_memory) },
];

/** @type {(server: Stored) => Element} */
function stateOfServer({ online, disk_full: isFull }) {
  if (!online) return state("error", "offline");
  return isFull ? state("error", "disk full") : state("ok", "online");
}

/** @type {(storage: import("./data.js").Storage) => Element} */
export function serverStorage({ servers, meta_leader: leader }) {
  return wideCard("Storage of the servers", table([...servers].sort((a, b) => a.name.localeCompare(b.name)), [
    { title: "Server", cell: (one) => (one.name === leader ? `${one.name} (meta leader)` : one.name) },
    { title: "State", cell: stateOfServer },
    ...USAGE,
  ]), leader === "" ? html("p", {}, state("error", "There is no meta leader, so no stream can be created or changed.")) : "");
}

/** @type {(model: Model) => Element[]} */
export function storageView({ diagz }) {
  if (!diagz.storage) return [wideCard("Storage", noJetStream(diagz))];
  const { accounts, unlisted_accounts: more } = diagz.storage;
  return [
    serverStorage(diagz.storage),
    wideCard(`Accounts: ${format.part(accounts.length, more)}`, table(accounts, [{ title: "Account", cell: (one) => one.name }, ...USAGE])),
    wideNote("The accounts that are closest to a limit come first. An account counts each replica, unless it has limits by tiers. "
      + "An offline server shows what it had last."),
  ];
}

/** @type {(seconds: number) => string} */
const since = (seconds) => (seconds < 1 ? "just now" : `${format.period(seconds)} ago`);

/** @type {(model: Model) => Element[]} */
export function hourView({ diagz: { history = { points: [], diagnoses: [] } } }) {
  const problems = wideCard("Diagnoses of the last hour", table([...history.diagnoses].reverse(), [
    { title: "First seen", cell: (one) => since(one.first_ago) },
    { title: "Last seen", cell: (one) => (one.has_ended ? since(one.last_ago) : state(one.severity, "still there")) },
    { title: "Diagnosis", cell: (one) => html("span", { class: "wraps" }, one.text) },
  ]));
  const explanation = wideNote("The server keeps these figures in memory, from its last start or upgrade on. "
    + "It reads its counters every 10 seconds, and looks for problems every 15 to 120 seconds.");
  if (history.points.length === 0) return [wideCard("Rates", note("The first figures come a few seconds after the start.")), problems, explanation];
  const points = history.points.map((point) => ({ ...point, seconds: -point.ago }));
  const span = [300, 900, 1800].find((one) => one >= points[0].ago) ?? HOUR_SECONDS;
  /** @type {(title: string, lines: Record<string, string>, unit: number, text: (value: number) => string, step?: number, least?: number) => Element} */
  const chartOf = (title, lines, unit, text, step, least) => card(title, ...chart(points,
    Object.entries(lines).map(([name, field]) => ({ name, value: (point) => (/** @type {Record<string, number>} */ (point)[field] ?? NaN) / unit })),
    text, { span, step, least }));
  return [
    problems,
    chartOf("Messages a second", { received: "received", sent: "sent" }, 1, format.count),
    chartOf("Time inside the server", { median: "p50_ns", p99: "p99_ns" }, 1e9, format.duration),
    chartOf("Time for a sync of the disk", { median: "sync_p50_ns", p99: "sync_p99_ns" }, 1e9, format.duration),
    chartOf("CPU", { used: "cpu_us" }, 1e6, format.percent, undefined, 0.02),
    chartOf("Memory and files", { memory: "memory", files: "storage" }, 1, format.bytes, 1024),
    explanation,
  ];
}
