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

/** @type {(peer: import("./data.js").Peer) => string} */
export const severityOf = (peer) => ({ connected: "ok", leaving: "warning" })[peer.state] ?? "error";

/**
 * This server on top, and its routes to the others. It cannot see the routes among those.
 * @type {(diagz: import("./data.js").Diagz) => Element}
 */
export function topology(diagz) {
  const PER_ROW = 3;
  const rows = Math.ceil(diagz.peers.length / PER_ROW);
  const own = { x: 260, y: 30 };
  /** @type {(at: {x: number, y: number}, name: string, detail: string, severity: string) => Element} */
  const server = ({ x, y }, name, detail, severity) =>
    svg("g", { class: `server ${severity}` },
      svg("title", {}, name),
      svg("rect", { x: x - 80, y: y - 24, width: 160, height: 48, rx: 8 }),
      svg("text", { class: "name", x, y: y - 3 }, name.length > 17 ? `${name.slice(0, 16)}…` : name),
      svg("text", { x, y: y + 14 }, detail));
  /** @type {Element[][]} */
  const [routes, servers] = [[], []];
  diagz.peers.forEach((peer, index) => {
    const row = Math.floor(index / PER_ROW);
    const inRow = Math.min(PER_ROW, diagz.peers.length - row * PER_ROW);
    const at = { x: (520 * ((index % PER_ROW) + 0.5)) / inRow, y: 140 + 96 * row };
    const severity = severityOf(peer);
    routes.push(svg("line", { class: `route ${severity}`, x1: own.x, y1: own.y, x2: at.x, y2: at.y - 24 }));
    const label = severity === "error" ? "no route" : format.duration((peer.rtt ?? NaN) / 1e9);
    const along = 24 / (at.y - 24 - own.y);
    servers.push(svg("text", { class: "route-label", x: at.x + (own.x - at.x) * along, y: at.y - 44 }, label));
    servers.push(server(at, peer.name ?? peer.address, peer.software ?? peer.state, severity));
  });
  return svg("svg", { viewBox: `0 0 520 ${rows === 0 ? 60 : 74 + 96 * rows}`, role: "img", "aria-label": "The cluster" },
    ...routes, ...servers, server(own, diagz.server_name, diagz.software, "ok"));
}
