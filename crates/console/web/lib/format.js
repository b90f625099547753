// Numbers, sizes and times as text. Counts and offsets are never rounded.

/** Stands for a value that is not known. */
export const UNKNOWN = "–";

const grouped = new Intl.NumberFormat("en");
const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

/** @param {string | number | bigint | null | undefined} value */
export function count(value) {
  if (value == null) return UNKNOWN;
  return grouped.format(typeof value === "string" ? BigInt(value) : value);
}

/**
 * "1 topic" or "2 topics".
 * @param {string | number | bigint} value
 * @param {string} noun
 */
export function countOf(value, noun) {
  return `${count(value)} ${noun}${String(value) === "1" ? "" : "s"}`;
}

/**
 * A measured figure: one decimal below 10, none above.
 * @param {number | null | undefined} value
 */
export function rate(value) {
  return count(value && Number(value.toFixed(Math.abs(value) < 10 ? 1 : 0)));
}

/** @param {number | null | undefined} value */
export function bytes(value) {
  if (value == null) return UNKNOWN;
  const power = Math.floor(Math.log2(Math.max(value, 1)) / 10);
  return `${(value / 1024 ** power).toFixed(power ? 1 : 0)} ${BYTE_UNITS[power]}`;
}

/**
 * The two largest units, such as "2 h 5 min".
 * @param {number | null | undefined} ms
 */
export function duration(ms) {
  if (ms == null) return UNKNOWN;
  if (ms < 1000) return `${Math.max(0, Math.round(ms))} ms`;
  const seconds = Math.floor(ms / 1000);
  const amounts = [seconds / 86400, (seconds / 3600) % 24, (seconds / 60) % 60, seconds % 60];
  const parts = ["d", "h", "min", "s"].map(
    (unit, index) => amounts[index] >= 1 && `${count(Math.floor(amounts[index]))} ${unit}`,
  );
  return parts.splice(parts.findIndex(Boolean), 2).filter(Boolean).join(" ");
}

/**
 * The local time of day, such as "14:03:59".
 * @param {number} ms
 */
export function time(ms) {
  return new Date(ms).toTimeString().slice(0, 8);
}

/**
 * The local date and time with milliseconds; the number itself if it is not a valid date.
 * @param {number | string} ms
 */
export function dateTime(ms) {
  const local = new Date(Number(ms) - new Date(Number(ms)).getTimezoneOffset() * 60_000);
  return local.toJSON()?.replace("T", " ").replace("Z", "") ?? String(ms);
}

/**
 * A message of the server as a sentence.
 * @param {string} message
 */
export function sentence(message) {
  const capitalised = message.replace(/^[a-z](?=[a-z]* )/, (letter) => letter.toUpperCase());
  return /[.?!]$/.test(capitalised) ? capitalised : `${capitalised}.`;
}

/**
 * The value of a configuration key as a duration or a size, if it is one.
 * @param {string} name
 * @param {string} value
 */
export function withUnit(name, value) {
  const number = Number(value);
  if (!Number.isSafeInteger(number) || number < 1000) return null;
  if (name.endsWith(".ms")) return duration(number);
  return name.endsWith(".bytes") ? bytes(number) : null;
}
