// Polls the server and shows the view that the address names.
import { pointOf, readConnz, readDiagz, scrape } from "./data.js";
import { SORTS, VIEWS } from "./views.js";
import { CHART_SECONDS } from "./widgets.js";

const POLL_MS = 2000;

/** @type {import("./data.js").Point[]} */
let points = [];
/** @type {import("./data.js").Scrape | undefined} */
let lastScrape;
let round = 0;
let timer = 0;

/** @type {(id: string) => HTMLElement} */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @type {(severity: string, text: string) => void} */
function showStatus(severity, text) {
  byId("status").className = `badge ${severity}`;
  if (byId("status").textContent !== text) byId("status").textContent = text;
}

/** @type {(name: string, model: import("./views.js").Model) => void} */
function show(name, model) {
  const { server_name: server, software, cluster, diagnoses } = model.diagz;
  document.title = `${server} · Martlet`;
  byId("server").textContent = [software.replace("Martlet ", ""), server, cluster && `cluster ${cluster}`].filter(Boolean).join(" · ");
  const problems = diagnoses.filter(({ severity }) => severity !== "info");
  showStatus(problems[0]?.severity ?? "ok", problems.length === 0 ? "Healthy" : `${problems.length} problem${problems.length > 1 ? "s" : ""}`);
  const view = byId("view");
  view.className = "";
  const isSame = view.dataset.name === name;
  // Somebody is about to copy a name.
  if (isSame && getSelection()?.isCollapsed === false) return;
  const offsets = isSame ? [...view.querySelectorAll(".scroll")].map((one) => one.scrollLeft) : [];
  const focused = view.contains(document.activeElement) ? document.activeElement?.getAttribute("href") : null;
  view.dataset.name = name;
  view.replaceChildren(...(VIEWS.get(name)?.(model) ?? []));
  view.querySelectorAll(".scroll").forEach((one, index) => { one.scrollLeft = offsets[index] ?? 0; });
  [...view.querySelectorAll("a")].find((link) => link.getAttribute("href") === focused)?.focus({ preventScroll: true });
}

/** @type {(now: import("./data.js").Scrape) => void} */
function record(now) {
  // A rate over a moment would be noise.
  if (lastScrape && now.seconds - lastScrape.seconds < 0.5) return;
  points = [...points.filter(({ seconds }) => now.seconds - seconds < CHART_SECONDS), pointOf(lastScrape, now)];
  lastScrape = now;
}

/** @returns {Promise<void>} */
async function poll() {
  clearTimeout(timer);
  if (document.hidden) return;
  const own = ++round;
  const [wanted, option] = location.hash.slice(1).split("/");
  const name = VIEWS.has(wanted) ? wanted : "overview";
  const sort = SORTS.has(option) ? option : "pending";
  for (const link of document.querySelectorAll("nav a")) {
    link.ariaCurrent = link.getAttribute("href") === `#${name}` ? "page" : null;
  }
  try {
    const [now, diagz, connz] = await Promise.all([
      scrape(), readDiagz(name === "streams"), name === "connections" ? readConnz(sort) : undefined,
    ]);
    if (own !== round) return;
    record(now);
    show(name, { diagz, points, connz, sort });
  } catch (error) {
    if (own !== round) return;
    byId("view").className = "stale";
    showStatus("error", `No answer: ${error instanceof Error ? error.message : error}`);
  }
  timer = setTimeout(poll, points.length === 1 ? 600 : POLL_MS);
}

addEventListener("hashchange", poll);
document.addEventListener("visibilitychange", poll);
poll();
