// The building blocks of the views. Strings only ever become text nodes or attribute values, never markup.
import * as format from "./format.js";
import { KEPT_SECONDS } from "./history.js";
import { connectionAddress, consumerAddress, streamAddress } from "./routes.js";

/** @typedef {Node | string} Child */
/** @typedef {Record<string, string | number>} Attributes */

/** @type {(element: Element, attributes: Attributes, children: Child[]) => Element} */
function filled(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.append(...children);
  return element;
}

/** @type {(tag: string, attributes: Attributes, ...children: Child[]) => Element} */
export const html = (tag, attributes, ...children) => filled(document.createElement(tag), attributes, children);

/** @type {(tag: string, attributes: Attributes, ...children: Child[]) => Element} */
const svg = (tag, attributes, ...children) =>
  filled(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/** @type {(title: string, ...children: Child[]) => Element} */
export const card = (title, ...children) => html("section", { class: "card" }, html("h2", {}, title), ...children);

/** @type {(title: string, ...children: Child[]) => Element} */
export const wideCard = (title, ...children) => filled(card(title, ...children), { class: "card wide" }, []);

/** @type {(text: string) => Element} */
export const note = (text) => html("p", { class: "muted" }, text);

/** @type {(text: string) => Element} */
export const wideNote = (text) => html("p", { class: "muted wide" }, text);

/** @type {(address: string, text: string) => Element} */
export const anchor = (address, text) => html("a", { href: address }, text);

/** @type {(kind: string, name: string, ...place: Child[]) => Element} */
export const heading = (kind, name, ...place) =>
  html("div", { class: "heading wide" },
    html("h2", {}, html("span", { class: "muted" }, `${kind} `), html("bdi", {}, name)), html("p", { class: "muted" }, ...place));

/**
 * Pairs of a name and a value. Those with an empty value are left out.
 * @type {(pairs: Child[][]) => Element}
 */
export const facts = (pairs) =>
  html("dl", {}, ...pairs.filter(([, value]) => value !== "").flatMap(([name, value]) => [html("dt", {}, name), html("dd", { class: "scroll" }, value)]));

/** @type {(severity: string, text: string) => Element} */
export const state = (severity, text) => html("span", { class: `state ${severity}` }, text);

/** @type {(label: string, value: string, detail?: string) => Element} */
export const tile = (label, value, detail) =>
  html("div", { class: "card" }, html("span", { class: "muted" }, label), html("strong", {}, value), detail ? note(detail) : "");

/** @type {(one: import("./data.js").Diagnosis) => Child} */
function pageOf({ account, stream, consumer, cid }) {
  if (cid) return anchor(connectionAddress(cid), "Show the connection");
  if (!account || !stream) return "";
  return consumer ? anchor(consumerAddress(account, stream, consumer), "Show the consumer") : anchor(streamAddress(account, stream), "Show the stream");
}

/** @type {(one: import("./data.js").Diagnosis, label?: string) => Element} */
export const diagnosis = (one, label = one.severity) =>
  html("div", { class: `diagnosis ${one.severity}`, "data-kind": one.kind },
    html("p", {}, state(one.severity, label[0].toUpperCase() + label.slice(1)), " ", one.text),
    html("p", { class: "muted" }, one.fix, " ", pageOf(one)));

/**
 * @template Row
 * @typedef {{title: string, cell: (row: Row) => Child, number?: boolean}} Column
 */

/**
 * @template Row
 * @param {Row[]} rows
 * @param {Column<Row>[]} columns
 * @returns {Element}
 */
export function table(rows, columns) {
  if (rows.length === 0) return note("None.");
  const head = columns.map(({ title, number }) => html("th", { scope: "col", class: number ? "number" : "" }, title));
  const body = rows.map((row) => html("tr", {}, ...columns.map(({ cell, number }) => {
    const content = cell(row);
    return html("td", number ? { class: "number" } : { title: typeof content === "string" ? content : content.textContent ?? "" }, content);
  })));
  return html("div", { class: "scroll" }, html("table", {}, html("thead", {}, html("tr", {}, ...head)), html("tbody", {}, ...body)));
}

export const CHART_SECONDS = 120;
// Readings are two seconds apart, or ten if the server is slow. A longer gap is a time when the page was not shown.
const GAP_SECONDS = 15;
const SERIES = ["first", "second", "third", "fourth"];

/**
 * @template Point
 * @typedef {{name: string, value: (point: Point, index: number) => number}} Line
 */

/**
 * Up to four lines over the last `span` seconds. An unknown value leaves a gap. The top of the scale is a round number
 * of the unit, which grows in steps of `step`, and at least `least`.
 * @template {{seconds: number}} Point
 * @param {Point[]} points
 * @param {Line<Point>[]} lines
 * @param {(value: number) => string} text
 * @param {{span?: number, step?: number, least?: number}} [options]
 * @returns {Element[]}
 */
export function chart(points, lines, text, { span = CHART_SECONDS, step = 1000, least = 0 } = {}) {
  const [left, right, top, bottom] = [56, 516, 8, 148];
  const now = points[points.length - 1].seconds;
  const values = lines.map(({ value }) => points.map(value));
  const highest = Math.max(least, ...values.flat().filter(Number.isFinite)) || 1;
  const unit = step ** Math.max(0, Math.floor(Math.log(highest) / Math.log(step)));
  const decade = unit * 10 ** Math.floor(Math.log10(highest / unit));
  const scale = decade * ([1, 2, 4, 6, 8].find((factor) => factor * decade >= highest) ?? 10);
  /** @type {(value: number) => number} */
  const y = (value) => bottom - ((bottom - top) * value) / scale;
  const parts = [0, scale / 2, scale].flatMap((value) => [
    svg("line", { class: "grid", x1: left, x2: right, y1: y(value), y2: y(value) }),
    svg("text", { x: left - 6, y: y(value) + 4, "text-anchor": "end" }, text(value)),
  ]);
  parts.push(svg("text", { x: left, y: bottom + 16 }, `${span / 60} min ago`));
  parts.push(svg("text", { x: right, y: bottom + 16, "text-anchor": "end" }, "now"));
  const legend = lines.map(({ name }, index) => {
    const own = values[index];
    const steps = points.map(({ seconds }, at) => {
      if (!Number.isFinite(own[at])) return "";
      const x = right - ((right - left) * (now - seconds)) / span;
      const goesOn = Number.isFinite(own[at - 1]) && seconds - points[at - 1].seconds < GAP_SECONDS;
      return goesOn ? `L${x},${y(own[at])}` : `M${x},${y(own[at])}h0`;
    });
    parts.push(svg("path", { class: `series ${SERIES[index]}`, d: steps.join("") }));
    return html("span", { class: `legend ${SERIES[index]}` }, `${name} ${text(own[own.length - 1])}`);
  });
  const label = lines.map(({ name }) => name).join(" and ");
  return [html("p", {}, ...legend), svg("svg", { viewBox: "0 0 520 168", role: "img", "aria-label": label }, ...parts)];
}

/**
 * A chart of counts, whose time grows with the history of its page.
 * @typedef {import("./history.js").Reading} Reading
 * @type {(readings: Reading[], lines: Line<Reading>[], text: (value: number) => string, step?: number) => Element[]}
 */
export function historyChart(readings, lines, text, step) {
  const known = readings[readings.length - 1].seconds - readings[0].seconds;
  return chart(readings, lines, text, { span: [CHART_SECONDS, 300, 600, 1200].find((span) => span >= known) ?? KEPT_SECONDS, step, least: 2 });
}

/** @type {(peer: {state: string}) => string} */
export const severityOf = (peer) => ({ connected: "ok", leaving: "warning" })[peer.state] ?? "error";

/** @typedef {{name: string, detail: string, severity: string, label: string, kind: string}} Neighbour */

const PER_ROW = 3;
const DRAWN_LINKS = 6;

/** @type {(peer: {state: string, rtt?: number}, down: string) => {severity: string, label: string}} */
function edge(peer, down) {
  const severity = severityOf(peer);
  return { severity, label: severity === "error" ? down : format.duration((peer.rtt ?? NaN) / 1e9) };
}

/**
 * One box for each peer, however many accounts it links. The last one stands for those that do not fit.
 * @type {(links: import("./data.js").Link[], unlisted: number) => Neighbour[]}
 */
function linked(links, unlisted) {
  /** @type {Map<string, import("./data.js").Link[]>} */
  const peers = new Map();
  for (const link of links) {
    const key = `${link.role} ${link.name ?? link.address}`;
    peers.set(key, [...(peers.get(key) ?? []), link]);
  }
  const all = [...peers.values()];
  const drawn = all.length + (unlisted > 0 ? 1 : 0) > DRAWN_LINKS ? DRAWN_LINKS - 1 : all.length;
  const more = unlisted + all.slice(drawn).flat().length;
  const boxes = all.slice(0, drawn).map(([link, ...others]) => ({
    name: link.name ?? link.address,
    detail: `${link.role} · ${others.length > 0 ? `${others.length + 1} links` : link.account}`,
    kind: "link",
    ...edge(link, "no link"),
  }));
  return more === 0 ? boxes : [...boxes, { name: `${format.exact(more)} more`, detail: "links", kind: "link", severity: "info", label: "" }];
}

/**
 * One box for each cluster, those in trouble first. The last one stands for those that do not fit.
 * @type {(gateways: import("./data.js").Gateway[]) => Neighbour[]}
 */
function clusters(gateways) {
  const boxes = gateways
    .map((one) => ({ name: one.name, detail: "cluster", kind: "cluster", ...edge(one, one.state) }))
    .sort((a, b) => Number(a.severity === "ok") - Number(b.severity === "ok"));
  if (boxes.length <= DRAWN_LINKS) return boxes;
  const more = format.exact(boxes.length - DRAWN_LINKS + 1);
  return [...boxes.slice(0, DRAWN_LINKS - 1), { name: `${more} more`, detail: "clusters", kind: "cluster", severity: "info", label: "" }];
}

/**
 * This server, with other clusters and its hubs above it, and its routes and leaf nodes below.
 * It cannot see what connects the others.
 * @type {(diagz: import("./data.js").Diagz) => Element}
 */
export function topology(diagz) {
  const unlisted = Math.max(0, diagz.leafnodes - diagz.links.filter((link) => link.state === "connected").length);
  const leaves = diagz.links.filter(({ role }) => role === "leaf");
  const above = [
    ...clusters(diagz.gateways),
    ...linked(diagz.links.filter(({ role }) => role !== "leaf"), leaves.length === 0 ? unlisted : 0),
  ];
  const below = [
    ...diagz.peers.map((peer) => ({ name: peer.name ?? peer.address, detail: peer.software ?? peer.state, kind: "", ...edge(peer, "no route") })),
    ...linked(leaves, leaves.length === 0 ? 0 : unlisted),
  ];
  /** @type {(list: Neighbour[]) => number} */
  const height = (list) => (list.length === 0 ? 0 : 14 + 96 * Math.ceil(list.length / PER_ROW));
  const own = { x: 260, y: 30 + height(above) };
  /** @type {(text: string, most: number) => string} */
  const cut = (text, most) => (text.length > most ? `${text.slice(0, most - 1)}…` : text);
  /** @type {(at: {x: number, y: number}, name: string, detail: string, classes: string) => Element} */
  const server = ({ x, y }, name, detail, classes) =>
    svg("g", { class: `server ${classes}` },
      svg("title", {}, name),
      svg("rect", { x: x - 80, y: y - 24, width: 160, height: 48, rx: classes.endsWith("link") ? 24 : 8 }),
      svg("text", { class: "name", x, y: y - 3 }, cut(name, 17)),
      svg("text", { x, y: y + 14 }, cut(detail, 22)));
  /** @type {Element[][]} */
  const [routes, servers] = [[], []];
  /** @type {(list: Neighbour[], down: number) => void} */
  const draw = (list, down) => list.forEach(({ name, detail, severity, label, kind }, index) => {
    const row = Math.floor(index / PER_ROW);
    const inRow = Math.min(PER_ROW, list.length - row * PER_ROW);
    const distance = 110 + 96 * row;
    const at = { x: (520 * ((index % PER_ROW) + 0.5)) / inRow, y: own.y + down * distance };
    routes.push(svg("line", { class: `route ${severity}`, x1: own.x, y1: own.y, x2: at.x, y2: at.y - down * 24 }));
    const along = 24 / (distance - 24);
    servers.push(svg("text", { class: "route-label", x: at.x + (own.x - at.x) * along, y: at.y - down * 48 + 4 }, label));
    servers.push(server(at, name, detail, `${severity} ${kind}`));
  });
  draw(above, -1);
  draw(below, 1);
  return svg("svg", { viewBox: `0 0 520 ${own.y + 30 + height(below)}`, role: "img", "aria-label": "This server and its neighbours" },
    ...routes, ...servers, server(own, diagz.server_name, diagz.software, "ok"));
}
