// The bytes of a key, a value or a header as text, JSON or hex.

import { tag } from "../components/badge.js";
import { h, text } from "../lib/dom.js";
import { indent } from "./json.js";

/** @import { Child } from "../lib/dom.js" */
/**
 * @typedef {object} Content
 * @property {number} size That of all bytes.
 * @property {string} base64 The first bytes.
 * @property {number} [schemaId] Set for JSON in the wire format of a schema registry.
 */
/** @typedef {ReturnType<typeof decode>} Decoded */
/** @typedef {"JSON" | "Text" | "Hex"} Notation */

const SCHEMA_PREFIX_BYTES = 5;

/** @param {Content} content */
export function decode({ size, base64, schemaId }) {
  const binary = atob(base64);
  const bytes = new Uint8Array(binary.length).map((_, index) => binary.charCodeAt(index));
  const isTruncated = bytes.length < size;
  const payload = bytes.subarray(schemaId === undefined ? 0 : SCHEMA_PREFIX_BYTES);
  // As a stream, the decoder drops a character that the truncation has split.
  const read = (/** @type {boolean} */ fatal) =>
    new TextDecoder("utf-8", { fatal, ignoreBOM: true }).decode(payload, { stream: isTruncated });
  try {
    return { bytes, isTruncated, string: read(true), isText: true };
  } catch {
    return { bytes, isTruncated, string: read(false), isText: false };
  }
}

/**
 * Content on one line. Labels are tags, so a text cannot pass for null or for binary data.
 * @param {Content | null} content
 * @returns {Child}
 */
export function inline(content) {
  if (!content?.size) return tag(content ? "empty" : "null");
  const { bytes, isTruncated, string, isText } = decode(content);
  const shown = h("code", null, isText ? text(string) : hex(bytes), isTruncated && "…");
  const label = isText ? schemaTag(content) : tag("binary");
  return label ? [label, " ", shown] : shown;
}

/** @param {Content} content */
export function schemaTag({ schemaId }) {
  return schemaId !== undefined && tag(`schema ${schemaId}`);
}

/**
 * @param {Decoded} decoded
 * @param {Notation} notation
 * @param {number} lineBytes The width of a hex dump.
 * @returns {{ children: Child, omission?: string | null }}
 */
export function block({ bytes, string }, notation, lineBytes) {
  if (notation === "Text") return { children: text(string, { multiline: true }) };
  if (notation === "Hex") return { children: dump(bytes, lineBytes) };
  const { tokens, omission } = indent(string);
  const children = tokens.map((token) =>
    token.kind === "syntax" ? token.text : h("span", { class: token.kind }, text(token.text)),
  );
  return { children, omission };
}

/**
 * @param {Uint8Array} bytes
 * @param {number} width
 */
function dump(bytes, width) {
  const lines = [];
  for (let start = 0; start < bytes.length; start += width) {
    const line = bytes.subarray(start, start + width);
    const ascii = String.fromCharCode(...line).replace(/[^ -~]/g, ".");
    lines.push(`${start.toString(16).padStart(4, "0")}  ${hex(line).padEnd(width * 3)} ${ascii}`);
  }
  return lines.join("\n");
}

/** @param {Uint8Array} bytes */
function hex(bytes) {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");
}
