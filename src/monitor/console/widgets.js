// The building blocks of the views. Strings only ever become text nodes or attribute values, never markup.
import * as format from "./format.js";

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

/** @type {(severity: string, text: string) => Element} */
export const state = (severity, text) => html("span", { class: `state ${severity}` }, text);

/** @type {(label: string, value: string) => Element} */
export const tile = (label, value) =>
  html("div", { class: "card" }, html("span", { class: "muted" }, label), html("strong", {}, value));

/** @type {(one: import("./data.js").Diagnosis) => Element} */
export const diagnosis = (one) =>
  html("div", { class: `diagnosis ${one.severity}`, "data-kind": one.kind },
    html("p", {}, state(one.severity, one.severity), " ", one.text), note(one.fix));

/**
 * @template Row
 * @param {Row[]} rows
 * @param {{title: string, cell: (row: Row) => Child, number?: boolean}[]} columns
 * @returns {Element}
 */
export function table(rows, columns) {
  if (rows.length === 0) return note("None.");
  const head = columns.map(({ title, number }) => html("th", { scope: "col", class: number ? "number" : "" }, title));
  const body = rows.map((row) => html("tr", {}, ...columns.map(({ cell, number }) => {
    const content = cell(row);
    return html("td", number ? { class: "number" } : { title: typeof content === "string" ? content : "" }, content);
  })));
  return html("div", { class: "scroll" }, html("table", {}, html("thead", {}, html("tr", {}, ...head)), html("tbody", {}, ...body)));
}

export const CHART_SECONDS = 120;

/**
 * Two lines over the last CHART_SECONDS. An unknown value leaves a gap.
 * @param {import("./data.js").Point[]} points
 * @param {{name: string, value: (point: import("./data.js").Point) => number}[]} lines
 * @param {(value: number) => string} text
 * @returns {Element[]}
 */
export function chart(points, lines, text) {
  const [left, right, top, bottom] = [56, 516, 8, 148];
  const last = points[points.length - 1];
  const highest = Math.max(0, ...lines.flatMap(({ value }) => points.map(value).filter(Number.isFinite))) || 1;
  const decade = 10 ** Math.floor(Math.log10(highest));
  const scale = decade * ([1, 2, 4, 6, 8].find((factor) => factor * decade >= highest) ?? 10);
  /** @type {(value: number) => number} */
  const y = (value) => bottom - ((bottom - top) * value) / scale;
  const parts = [0, scale / 2, scale].flatMap((value) => [
    svg("line", { class: "grid", x1: left, x2: right, y1: y(value), y2: y(value) }),
    svg("text", { x: left - 6, y: y(value) + 4, "text-anchor": "end" }, text(value)),
  ]);
  parts.push(svg("text", { x: left, y: bottom + 16 }, "2 min ago"));
  parts.push(svg("text", { x: right, y: bottom + 16, "text-anchor": "end" }, "now"));
  const legend = lines.map(({ name, value }, index) => {
    const series = index === 0 ? "first" : "second";
    const steps = points.map((point, at) => {
      if (!Number.isFinite(value(point))) return "";
      const x = right - ((right - left) * (last.seconds - point.seconds)) / CHART_SECONDS;
      return at > 0 && Number.isFinite(value(points[at - 1])) ? `L${x},${y(value(point))}` : `M${x},${y(value(point))}h0`;
    });
    parts.push(svg("path", { class: `series ${series}`, d: steps.join("") }));
    return html("span", { class: `legend ${series}` }, `${name} ${text(value(last))}`);
  });
  const label = lines.map(({ name }) => name).join(" and ");
  return [html("p", {}, ...legend), svg("svg", { viewBox: "0 0 520 168", role: "img", "aria-label": label }, ...parts)];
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
