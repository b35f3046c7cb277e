// The figures that the pages of single streams, consumers and connections have shown. The server keeps no history.

/** @typedef {{seconds: number} & Record<string, number>} Reading */

export const KEPT_SECONDS = 1800;
const PAGES_MAX = 12;
// Servers can share a host and port behind a proxy.
const STORAGE_KEY = `martlet-history ${location.pathname}`;

/** @type {Map<string, Reading[]>} the page that was shown last comes last */
const pages = restored();

/** @returns {Map<string, Reading[]>} */
function restored() {
  try {
    return new Map(JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "[]"));
  } catch {
    return new Map();
  }
}

addEventListener("pagehide", () => {
  try {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify([...pages]));
  } catch {
    // Storage is switched off or full, so a reload begins new charts.
  }
});

/**
 * Adds the present figures of a page, and returns all that are kept of it.
 * @type {(page: string, figures: Record<string, number>) => Reading[]}
 */
export function remember(page, figures) {
  const seconds = Date.now() / 1000;
  // A rate over a moment would be noise, so a reading replaces one that has just been taken.
  const kept = (pages.get(page) ?? []).filter((one) => seconds - one.seconds < KEPT_SECONDS && seconds - one.seconds >= 0.5);
  const readings = [...kept, { ...figures, seconds }];
  pages.delete(page);
  pages.set(page, readings);
  if (pages.size > PAGES_MAX) pages.delete([...pages.keys()][0]);
  return readings;
}

/**
 * How fast a counter has grown before each reading. It is unknown where the counter began again.
 * @type {(readings: Reading[], name: string) => (reading: Reading, index: number) => number}
 */
export const rateOf = (readings, name) => (reading, index) => {
  const before = readings[index - 1];
  return before && reading[name] >= before[name] ? (reading[name] - before[name]) / (reading.seconds - before.seconds) : NaN;
};
