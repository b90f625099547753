// Requests to the console's server. Every failure becomes an error with a message for people.

import { BASE } from "./base.js";

/** @typedef {Record<string, string | number | boolean | null | undefined>} Params */
/** @typedef {{ event: string, data: any }} ServerEvent */

/** Of a browser's six HTTP/1.1 connections to a server, one carries updates and one stays free. */
const STREAM_COUNT_MAX = 4;
const STREAM_WAIT_MS = 2000;
/** @type {Record<number, string>} The meaning of a status in a proxy's own response. */
const PROXY_ERRORS = {
  413: "the proxy rejects a request of this size (nginx: client_max_body_size)",
  502: "the proxy cannot reach the console; check that it is still running",
  504: "the proxy timed out; a change may still have been applied",
};

export class ApiError extends Error {
  /**
   * @param {string} message
   * @param {number} [status] 0 if there was no response.
   */
  constructor(message, status = 0) {
    super(message);
    this.status = status;
  }
}

/**
 * The address of a view or a route. Parameters without a value are omitted.
 * @param {string} path
 * @param {Params | URLSearchParams} [params]
 */
export function url(path, params = {}) {
  const query = new URLSearchParams();
  for (const [name, value] of params instanceof URLSearchParams ? params : Object.entries(params)) {
    if (value != null) query.append(name, String(value));
  }
  return query.size ? `${path}?${query}` : path;
}

/**
 * @param {string} path
 * @param {Params | URLSearchParams} [params]
 * @param {AbortSignal} [signal]
 */
export async function get(path, params, signal) {
  return (await request(url(path, params), { signal })).json();
}

/**
 * @param {string} path
 * @param {unknown} [body]
 * @param {AbortSignal} [signal]
 */
export async function post(path, body = {}, signal) {
  return (await request(path, { ...posting(body), signal })).json();
}

/**
 * Like `fetch`, but throws unless the response is a success.
 * @param {string} address
 * @param {RequestInit} options
 */
export async function request(address, options) {
  // Without `no-store`, the browser's cache makes tabs that request one address wait in line.
  const response = await fetch(BASE + address, { cache: "no-store", ...options }).catch(() => {
    options.signal?.throwIfAborted();
    throw new ApiError("the console does not respond; check that it is still running");
  });
  if (response.ok) return response;
  // The session has ended, and a new page shows the sign-in.
  if (response.status === 401 && address !== "/api/session") location.reload();
  const body = await response.json().catch(() => null);
  const message = body?.error ?? PROXY_ERRORS[response.status];
  throw new ApiError(message ?? `the request failed: HTTP ${response.status}`, response.status);
}

/**
 * The events of a stream, if the browser has a connection to spare. Throws if it is cut off.
 * @param {string} path
 * @param {Params | URLSearchParams} params
 * @param {AbortSignal} signal
 * @param {object} [body] Makes the request a POST.
 * @returns {AsyncGenerator<ServerEvent>}
 */
export async function* stream(path, params, signal, body) {
  // Following never ends, so it leaves a connection for searches.
  const lockCount = STREAM_COUNT_MAX - (path.endsWith("/follow") ? 1 : 0);
  const release = isMultiplexed() ? null : await reserveConnection(lockCount);
  try {
    yield* events(url(path, params), signal, body && posting(body));
  } finally {
    release?.();
  }
}

/**
 * Unlike `EventSource`, this reports errors, and reads only as fast as its consumer.
 * @param {string} address
 * @param {AbortSignal} signal
 * @param {RequestInit} [options]
 * @returns {AsyncGenerator<ServerEvent>}
 */
export async function* events(address, signal, options) {
  const { body } = await request(address, { ...options, signal });
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  try {
    for (let rest = ""; ;) {
      const chunk = await reader?.read().catch(() => signal.throwIfAborted());
      if (!chunk || chunk.done) {
        throw new ApiError("the connection was lost: the console has stopped, or this tab stalled");
      }
      const blocks = (rest + chunk.value).split("\n\n");
      rest = blocks.pop() ?? "";
      for (const block of blocks) {
        signal.throwIfAborted();
        const [, event, json] = /^event: (\S+)\ndata: (.*)$/s.exec(block) ?? [];
        if (event === "end") return;
        if (event === "failure") throw new ApiError(JSON.parse(json), 503);
        if (event) yield { event, data: JSON.parse(json) };
      }
    }
  } finally {
    reader?.cancel().catch(() => {});
  }
}

/** @param {unknown} body */
function posting(body) {
  const headers = { "Content-Type": "application/json" };
  return { method: "POST", headers, body: JSON.stringify(body) };
}

/** Whether a proxy serves the console with HTTP/2 or HTTP/3. */
function isMultiplexed() {
  const [entry] = performance.getEntriesByType("navigation");
  return entry instanceof PerformanceResourceTiming && /^h[23]/.test(entry.nextHopProtocol);
}

/**
 * Takes the last free one of the locks that all tabs share, and returns its release.
 * @param {number} lockCount
 * @returns {Promise<() => void>}
 */
function reserveConnection(lockCount) {
  const signal = AbortSignal.timeout(STREAM_WAIT_MS);
  const busy = `${lockCount} other tabs are reading records; stop one of them, and try again`;
  return new Promise((resolve, reject) => {
    let isSettled = false;
    const hold = () => {
      if (isSettled) return null;
      isSettled = true;
      return new Promise((release) => resolve(() => release(null)));
    };
    const names = Array.from({ length: lockCount }, (_, index) => `stream-${index}`);
    const requests = names.reverse().map((name) => navigator.locks.request(name, { signal }, hold));
    Promise.any(requests).catch(() => reject(new ApiError(busy)));
  });
}
