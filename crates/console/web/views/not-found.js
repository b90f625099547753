// The view for an unknown path.

import { card, empty, pageHeader } from "../components/layout.js";
import { h } from "../lib/dom.js";

/** @type {import("../lib/router.js").View} */
export default () => [
  pageHeader({ title: "Not found" }),
  card({}, empty("There is no page at this address", h("a", { href: "/" }, "Go to the overview"))),
];
