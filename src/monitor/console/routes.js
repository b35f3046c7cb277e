// The address of each page, as `#name?parameter=value`. Names may have any character, so they are always encoded.

/**
 * @typedef {{name: string, sort: string, parameters: Record<string, string>, key: string}} Route
 *   `key` tells pages apart.
 */

export const SORTS = new Map([
  ["pending", "backlog"], ["msgs_from", "published"], ["msgs_to", "delivered"], ["subs", "subscriptions"], ["cid", "age"],
]);

/** The parameters that each page requires. Those of streams, consumers and connections are those of the server. */
const PAGES = new Map(Object.entries({
  overview: [], cluster: [], connections: [], streams: [], storage: [], diagnoses: [], hour: [],
  search: ["search"], stream: ["acc", "stream"], consumer: ["acc", "stream", "consumer"], connection: ["cid"],
}));

/** @type {(name: string, parameters: Record<string, string>) => string} */
const address = (name, parameters) => `#${name}?${new URLSearchParams(parameters)}`;

/** @type {(search: string) => string} */
export const searchAddress = (search) => address("search", { search });

/** @type {(acc: string, stream: string) => string} */
export const streamAddress = (acc, stream) => address("stream", { acc, stream });

/** @type {(acc: string, stream: string, consumer: string) => string} */
export const consumerAddress = (acc, stream, consumer) => address("consumer", { acc, stream, consumer });

/** @type {(cid: number) => string} */
export const connectionAddress = (cid) => address("connection", { cid: String(cid) });

/**
 * An unknown or incomplete address leads to the overview.
 * @type {(hash: string) => Route}
 */
export function readRoute(hash) {
  const [, name = "", option = "", query = ""] = /^#(\w*)(?:\/(\w*))?(?:\?(.*))?$/.exec(hash) ?? [];
  const given = new URLSearchParams(query);
  const required = PAGES.get(name);
  if (!required?.every((one) => given.get(one)?.trim())) return readRoute("#overview");
  if (name === "connection" && !/^[1-9]\d{0,14}$/.test(given.get("cid") ?? "")) return readRoute("#connections");
  const parameters = Object.fromEntries(required.map((one) => [one, given.get(one) ?? ""]));
  return { name, sort: SORTS.has(option) ? option : "pending", parameters, key: address(name, parameters) };
}
