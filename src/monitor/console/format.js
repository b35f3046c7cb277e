// Numbers and keys as people read them. NaN stands for a value that is not known yet.

const UNKNOWN = "–";

/**
 * @param {number} value
 * @param {number} step
 * @param {string[]} units
 * @returns {string}
 */
function scaled(value, step, units) {
  if (!Number.isFinite(value)) return UNKNOWN;
  let unit = 0;
  for (; value >= 999.5 && unit < units.length - 1; unit++) value /= step;
  return Number(value.toPrecision(3)) + units[unit];
}

/** @type {(value: number) => string} */
export const count = (value) => scaled(value, 1000, ["", " k", " M", " G", " T"]);

/** @type {(value: number) => string} */
export const exact = (value) => (Number.isFinite(value) ? value.toLocaleString("en-US") : UNKNOWN);

/** @type {(value: number | undefined) => string} */
export const exactOrNothing = (value) => (value === undefined ? "" : exact(value));

/** @type {(listed: number, more: number) => string} */
export const part = (listed, more) => (more > 0 ? `${exact(listed)} of ${exact(listed + more)}` : exact(listed));

/** @type {(value: number) => string} */
export const bytes = (value) => scaled(value, 1024, [" B", " KiB", " MiB", " GiB", " TiB"]);

/** @type {(seconds: number) => string} */
export const duration = (seconds) => scaled(seconds * 1e6, 1000, [" µs", " ms", " s"]);

/**
 * From microseconds to days.
 * @type {(seconds: number) => string}
 */
export function period(seconds) {
  const [size, unit] = /** @type {const} */ ([[86400, "d"], [3600, "h"], [60, "min"]]).find(([own]) => seconds >= own) ?? [];
  return size ? `${Number((seconds / size).toFixed(1))} ${unit}` : duration(seconds);
}

/**
 * Both times are the server's, so the clock of the browser does not matter.
 * @type {(time: string | undefined, now: string) => string}
 */
export function ago(time, now) {
  if (time === undefined) return "";
  const seconds = Math.floor((Date.parse(now) - Date.parse(time)) / 1000);
  return seconds < 1 ? "just now" : `${period(seconds)} ago`;
}

/** @type {(share: number) => string} */
export const percent = (share) => (Number.isFinite(share) ? `${Math.round(share * 100)} %` : UNKNOWN);

/**
 * Spells out the characters that are invisible or reverse what follows, so that different keys look different.
 * @type {(text: string) => string}
 */
export const visible = (text) => text.replace(/\p{Cf}/gu, (one) => `\\u{${one.codePointAt(0)?.toString(16)}}`);
