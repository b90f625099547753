// The path under which a proxy serves the console. Views write addresses without it: `h`,
// `request` and `navigate` add it.

/** Empty, or without a trailing slash. */
export const BASE = new URL("../..", import.meta.url).pathname.slice(0, -1);

/**
 * The path of a link or of the page, as the routes have it.
 * @param {{ pathname: string }} address
 */
export function localPath({ pathname }) {
  return pathname.slice(BASE.length) || "/";
}
