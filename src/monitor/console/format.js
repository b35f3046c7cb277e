// Numbers as people read them. NaN stands for a value that is not known yet.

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
export const exact = (value) => value.toLocaleString("en-US");

/** @type {(value: number) => string} */
export const bytes = (value) => scaled(value, 1024, [" B", " KiB", " MiB", " GiB", " TiB"]);

/** @type {(seconds: number) => string} */
export const duration = (seconds) => scaled(seconds * 1e6, 1000, [" µs", " ms", " s"]);

/** @type {(share: number) => string} */
export const percent = (share) => (Number.isFinite(share) ? `${Math.round(share * 100)} %` : UNKNOWN);
