// Polls the server and shows the view that the address names.
import { pointOf, problemsOf, readFor, scrape } from "./data.js";
import { readRoute, searchAddress } from "./routes.js";
import { VIEWS } from "./views.js";
import { CHART_SECONDS } from "./widgets.js";

const POLL_MS = 2000;
const TYPING_MS = 250;
const TABS = new Map([["stream", "streams"], ["consumer", "streams"], ["connection", "connections"]]);

/** @type {import("./data.js").Point[]} */
let points = [];
/** @type {import("./data.js").Scrape | undefined} */
let lastScrape;
let round = 0;
let timer = 0;
let isPressed = false;
/** The address to which an emptied search returns. */
let beforeSearch = "#overview";

/** @type {(id: string) => HTMLElement} */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

const searchBox = /** @type {HTMLInputElement} */ (byId("search"));

/** @type {(severity: string, text: string) => void} */
function showStatus(severity, text) {
  byId("status").className = `badge ${severity}`;
  if (byId("status").textContent !== text) byId("status").textContent = text;
}

/** @type {(model: import("./views.js").Model) => void} */
function show(model) {
  const { name, key, parameters } = model.route;
  const { server_name: server, software, cluster, diagnoses } = model.diagz;
  document.title = [Object.values(parameters).at(-1), server, "Martlet"].filter(Boolean).join(" · ");
  byId("server").textContent = [software.replace("Martlet ", ""), server, cluster && `cluster ${cluster}`].filter(Boolean).join(" · ");
  const problems = problemsOf(diagnoses).map(([gravest]) => gravest).filter(({ severity }) => severity !== "info");
  showStatus(problems[0]?.severity ?? "ok", problems.length === 0 ? "Healthy" : `${problems.length} problem${problems.length > 1 ? "s" : ""}`);
  const view = byId("view");
  view.className = "";
  const isSame = view.dataset.key === key;
  // This also adds to the history of the page.
  const content = VIEWS.get(name)?.(model) ?? [];
  // Somebody is about to copy a name, or to follow a link.
  if (isSame && (isPressed || getSelection()?.isCollapsed === false)) return;
  const offsets = isSame ? [...view.querySelectorAll(".scroll")].map((one) => ({ left: one.scrollLeft, top: one.scrollTop })) : [];
  const focused = isSame ? [...view.querySelectorAll("a")].find((link) => link === document.activeElement)?.href : undefined;
  Object.assign(view.dataset, { name, key });
  view.replaceChildren(...content);
  view.querySelectorAll(".scroll").forEach((one, index) => one.scrollTo(offsets[index] ?? {}));
  [...view.querySelectorAll("a")].find((link) => link.href === focused)?.focus({ preventScroll: true });
  if (!isSame) scrollTo(0, 0);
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
  const route = readRoute(location.hash);
  const isNew = byId("view").dataset.key !== route.key;
  for (const link of document.querySelectorAll("nav a")) {
    link.ariaCurrent = link.getAttribute("href") === `#${TABS.get(route.name) ?? route.name}` ? "page" : null;
  }
  try {
    const [now, pages] = await Promise.all([scrape(), readFor(route)]);
    if (own !== round) return;
    record(now);
    show({ ...pages, points, route });
  } catch (error) {
    if (own !== round) return;
    byId("view").className = "stale";
    showStatus("error", `No answer: ${error instanceof Error ? error.message : error}`);
  }
  // A rate needs a second reading.
  timer = setTimeout(poll, isNew && byId("view").dataset.key === route.key ? 600 : POLL_MS);
}

function onAddress() {
  const route = readRoute(location.hash);
  if (route.name !== "search") beforeSearch = location.hash || "#overview";
  searchBox.value = route.parameters.search ?? "";
  poll();
}

// One search is one entry in the browser's history, however many letters it has.
function onTyping() {
  const address = searchBox.value.trim() ? searchAddress(searchBox.value) : beforeSearch;
  if (readRoute(location.hash).name === "search") {
    history.replaceState(null, "", address);
  } else if (searchBox.value.trim()) {
    history.pushState(null, "", address);
  }
  ++round;
  clearTimeout(timer);
  timer = setTimeout(poll, TYPING_MS);
}

addEventListener("hashchange", onAddress);
searchBox.addEventListener("input", onTyping);
addEventListener("keydown", (event) => {
  if (event.key !== "/" || event.target === searchBox || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  searchBox.select();
  searchBox.focus();
});
// A button can be released outside of the page, which the next move tells.
for (const type of /** @type {const} */ (["pointerdown", "pointermove", "pointerup", "pointercancel"])) {
  addEventListener(type, (event) => { isPressed = event.buttons === 1; });
}
document.addEventListener("visibilitychange", poll);
onAddress();
